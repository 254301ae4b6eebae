"""Builds the typer options of `minikafka up`, `run` and `broker` from their definitions."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from inspect import Parameter, Signature
from typing import Annotated, Any, TypeVar

import typer
from msgspec import Struct, structs

from minikafka.cli.settings.up_options import (
    BROKER_OPTIONS,
    RUN_OPTIONS,
    UP_OPTIONS,
    BrokerArguments,
    OptionDefinition,
    UpOptions,
)

S = TypeVar("S", bound=Struct)


def _make_typer_options_collector(
    options_class: type[S], definitions: Mapping[str, OptionDefinition]
) -> Callable[..., S]:
    """Return a function for `with_shared_options`, with an option for each definition."""

    def collect_options(**given: Any) -> S:
        values = {name: value for name, value in given.items() if value is not None}
        lists = {name: tuple(value) for name, value in values.items() if isinstance(value, list)}
        return options_class(**values | lists)

    fields = {field.name: field for field in structs.fields(options_class)}
    parameters = []
    for name, (spellings, kind, (text, metavar, least, most), title) in definitions.items():
        option = typer.Option(*spellings, metavar=metavar, help=text, min=least, max=most, rich_help_panel=title)
        shown, default = (list[str] | None, None) if kind is tuple else (kind | None, fields[name].default)
        annotation = Annotated[shown, option]  # type: ignore[valid-type]
        parameters.append(Parameter(name, Parameter.KEYWORD_ONLY, default=default, annotation=annotation))
    vars(collect_options)["__signature__"] = Signature(parameters)
    return collect_options


cluster_options = _make_typer_options_collector(UpOptions, RUN_OPTIONS)
up_options = _make_typer_options_collector(UpOptions, UP_OPTIONS)
broker_options = _make_typer_options_collector(BrokerArguments, BROKER_OPTIONS)
