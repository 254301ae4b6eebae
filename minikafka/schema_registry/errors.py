"""The errors that the registry reports, with the codes and texts that its clients expect."""


class RegistryError(Exception):
    """An error response.

    Args:
        code: the error code; its first three digits are the HTTP status.
        message: the text for the client.
    """

    def __init__(self, code: int, message: str) -> None:
        super().__init__(message)
        self.code = code
        self.message = message

    @property
    def status(self) -> int:
        """The HTTP status."""
        return int(str(self.code)[:3])


def subject_not_found(subject: str) -> RegistryError:
    """Return the error for a missing subject."""
    return RegistryError(40401, f"Subject '{subject}' not found.")


def version_not_found(version: int) -> RegistryError:
    """Return the error for a missing version of a subject."""
    return RegistryError(40402, f"Version {version} not found.")


def schema_not_found(name: object = None) -> RegistryError:
    """Return the error for a missing schema; `name` is its id or guid, if the client sent one."""
    return RegistryError(40403, "Schema not found" if name is None else f"Schema {name} not found")


def incompatible_schema_error(subject: str, problems: list[str]) -> RegistryError:
    """Return the error for a schema that the compatibility level of its subject forbids."""
    return RegistryError(
        40901,
        "Schema being registered is incompatible with an earlier schema for subject "
        f'"{subject}", details: [{", ".join(problems)}]',
    )


def invalid_schema(message: str) -> RegistryError:
    """Return the error for a schema that cannot be parsed or is not valid."""
    return RegistryError(42201, message)


def invalid_subject(subject: str) -> RegistryError:
    """Return the error for a name that no subject can have."""
    return RegistryError(42208, f"The specified subject '{subject}' is not a valid.")


def not_supported_error(feature: str) -> RegistryError:
    """Return the error for a feature of Confluent Schema Registry that this registry lacks."""
    return RegistryError(422, f"this registry does not support {feature}: leave it out")


def not_permitted_error(message: str) -> RegistryError:
    """Return the error for an operation that the mode of the subject forbids."""
    return RegistryError(42205, message)
