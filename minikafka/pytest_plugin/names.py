"""Registers options, settings and fixtures so that a project can use the same names for its own.

pytest loads installed plugins before any conftest.py, and refuses a second option with the same
name. It has no public way to withdraw an option, so this module uses the parser's private
attributes. If a later pytest lacks one of them, only projects with such a name may be affected.
"""

from argparse import ArgumentTypeError
from collections.abc import Callable
from types import FunctionType, ModuleType
from typing import Any

import pytest


class PluginOptions:
    """The plugin's options and settings. One that the project also defines reads as not given."""

    def __init__(self, parser: Any) -> None:
        self._parser = parser
        self._definitions: dict[str, object] = getattr(parser, "_inidict", {})
        self._options: dict[str, tuple[Any, Any]] = {}  # pytest's group and option, by flag
        self._converters: dict[str, Callable[[str], object]] = {}
        self._defaults: dict[str, object] = {}
        self._settings: dict[str, object] = {}
        self._values: dict[str, Any] = {}
        parser._minikafka_options = self

    def add_option(
        self, group: Any, flag: str, convert: Callable[[str], object] | None = None, **attributes: Any
    ) -> None:
        """Add an option, unless another plugin has it. Without `convert`, it takes no value."""
        self._defaults[flag] = attributes.get("default")
        others = [*other.options for other in self._groups()]
        if any(flag in option.names() or option.dest == _argparse_dest(flag) for option in others):
            return
        if convert is None:
            group.addoption(flag, action="store_true", **attributes)
        else:
            # pytest parses the command line once before it loads conftest.py, so the value may be
            # meant for the project's option. `validate` checks it later.
            group.addoption(flag, nargs="?", const="", **attributes)
            self._converters[flag] = convert
        self._options[flag] = group, group.options[-1]

    def add_ini_setting(self, name: str, description: str, ini_type: str) -> None:
        """Add a setting of the configuration file, unless another plugin has it."""
        if name not in self._definitions:
            self._parser.addini(name, description, type=ini_type)
            self._settings[name] = self._definitions.get(name)

    def withdraw_options_on_name_conflict(self) -> None:
        """From now on, withdraw an option as soon as other code adds one with its name."""
        get_group = self._parser.getgroup
        self._parser.getgroup = lambda *args, **kwargs: self._intercept_addoption(get_group(*args, **kwargs))
        for group in self._groups():
            self._intercept_addoption(group)

    def validate(self, config: pytest.Config) -> None:
        """Convert the values of all options, after the command line has been parsed."""
        for flag in self._options:
            self._values[flag] = self.option_value(config, flag)
            setattr(config.option, _argparse_dest(flag), self._values[flag])

    def option_value(self, config: pytest.Config, flag: str) -> Any:
        """Return the value of an option; raise pytest.UsageError if it is invalid."""
        if flag in self._values or flag not in self._options:
            return self._values.get(flag, self._defaults[flag])
        value = getattr(config.option, _argparse_dest(flag), None)
        if value is None or value is False:
            # Before the conftest.py files are loaded, only this namespace is filled.
            value = getattr(getattr(config, "known_args_namespace", None), _argparse_dest(flag), value)
        if not isinstance(value, str):
            return value
        if not value:
            raise pytest.UsageError(f"argument {flag}: expected one argument")
        try:
            return self._converters[flag](value)
        except ArgumentTypeError as error:
            raise pytest.UsageError(f"argument {flag}: {error}") from None

    def ini_value(self, config: pytest.Config, name: str) -> Any:
        """Return the value of a setting, or None if the setting belongs to the project."""
        if self._definitions.get(name) is not self._settings.get(name):
            return None
        value = config.getini(name)
        # A conftest.py may still define the setting, with another type or default.
        getattr(config, "_inicache", {}).pop(name, None)
        return value

    def _groups(self) -> list[Any]:
        groups = [getattr(self._parser, "_anonymous", None), *getattr(self._parser, "_groups", ())]
        return [group for group in groups if group is not None]

    def _intercept_addoption(self, group: Any) -> Any:
        def add_option(*flags: str, **attributes: Any) -> None:
            taken = {attributes.get("dest"), *map(_argparse_dest, flags)}
            for flag in [flag for flag in self._options if _argparse_dest(flag) in taken]:
                self._remove_option(flag)
            type(group).addoption(group, *flags, **attributes)

        group.addoption = add_option
        return group

    def _remove_option(self, flag: str) -> None:
        group, option = self._options.pop(flag)
        group.options.remove(option)
        if hasattr(group, "_arggroup"):  # since pytest 9, argparse has the option already
            action = group._arggroup._option_string_actions.pop(flag)
            group._arggroup._remove_action(action)
        # pytest does not replace a default that it has stored.
        config = self._parser._processopt.__self__
        for namespace in (config.option, getattr(config, "known_args_namespace", config.option)):
            vars(namespace).pop(_argparse_dest(flag), None)


def _argparse_dest(flag: str) -> str:
    return flag.lstrip("-").replace("-", "_")


def options_of(config: pytest.Config) -> PluginOptions:
    """Return the plugin's options in a pytest run."""
    options: PluginOptions = vars(config._parser)["_minikafka_options"]
    return options


def let_other_plugins_override_fixtures(manager: pytest.PytestPluginManager, our_plugin: ModuleType) -> None:
    """Register the fixtures of earlier plugins again, if our plugin has just overridden them."""
    overridden = {
        _fixture_name(attribute, value): (attribute, value)
        for _, plugin in manager.list_name_plugin()
        if isinstance(plugin, ModuleType) and plugin is not our_plugin and not plugin.__name__.endswith("conftest")
        for attribute, value in tuple(vars(plugin).items())
        if _fixture_name(attribute, value) in our_plugin.__all__
    }
    if overridden:
        again = ModuleType("minikafka-other-fixtures")
        vars(again).update(overridden.values())
        manager.register(again)


def _fixture_name(attribute: str, value: Any) -> str | None:
    if type(value) is FunctionType:  # before pytest 8.4
        marker = getattr(value, "_pytestfixturefunction", None)
        return None if marker is None else marker.name or attribute
    return str(value.name) if type(value).__name__ == "FixtureFunctionDefinition" else None


def fixture_value_if_set_up(request: pytest.FixtureRequest, name: str) -> object:
    """Return the value of a fixture if the test has set it up already, or else None."""
    definition = getattr(request, "_fixture_defs", {}).get(name)
    result = None if definition is None else definition.cached_result
    return None if result is None else result[0]
