"""The parser agrees with proto-schema-parser, and the package protobuf accepts its result."""

from base64 import b64decode
from itertools import count
from random import Random

import pytest
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from google.protobuf.descriptor_pool import DescriptorPool
from proto_schema_parser.parser import Parser

from minikafka.schema_registry.parsed_schema import InvalidSchema
from minikafka.schema_registry.protobuf.protobuf_parser import parse_proto
from minikafka.schema_registry.protobuf.protobuf_schema import parse_protobuf_schema
from minikafka.schema_registry.protobuf.protobuf_text import format_proto_file

SCALARS = ("int32", "sint64", "bool", "string", "fixed32")


def random_file(chance):
    """Return a valid file with each kind of declaration, as a list of tokens."""
    is_proto3, numbers = chance.random() < 0.5, count(1)
    labels = ("", "optional", "repeated") if is_proto3 else ("optional", "required", "repeated")
    types = [*SCALARS, "bytes", "double"]

    def field(label):
        number, options = next(numbers), chance.choice(("", '[ json_name = "j{}" ]'))
        return f"{label} {chance.choice(types)} f{number} = {number} {options.format(number)} ;"

    def enum(scope):
        number = next(numbers)
        types.append(f"{scope}.E{number}")
        return f"enum E{number} {{ A{number} = 0 ; B{number} = -{number} ; reserved 5 to max ; }}"

    def message(scope):
        name = f"M{next(numbers)}"
        inner = f"{scope}.{name}"
        types.append(inner)
        makers = (
            lambda n: field(chance.choice(labels)),
            lambda n: f"map < {chance.choice(SCALARS)} , {chance.choice(SCALARS)} > m{n} = {n} ;",
            lambda n: f"oneof o{n} {{ {field('')} {field('')} }}",
            lambda n: f"reserved {n} ;",
            lambda n: f'reserved "r{n}" ;',
            lambda n: enum(inner),
            lambda n: message(inner) if inner.count(".") < 4 else "",
        )
        body = " ".join(chance.choice(makers)(next(numbers)) for _ in range(4))
        return f"message {name} {{ {body} }}"

    head = f'syntax = "proto{2 + is_proto3}" ; package p ; option java_package = "j" ;'
    service = "service S { rpc R ( M1 ) returns ( stream M1 ) ; }"
    return f"{head} {message('.p')} {enum('.p')} {message('.p')} {service}".split()


def is_accepted(check, error, *arguments):
    """Return whether a check passes."""
    try:
        check(*arguments)
    except error:
        return False
    return True


def library_tree(text):
    """Return the tree of proto-schema-parser, which continues or stops at a syntax error."""
    parsers = []
    tree = Parser(setup_parser=parsers.append).parse(text)
    (parser,) = parsers
    if parser.getNumberOfSyntaxErrors() or parser.getCurrentToken().text != "<EOF>":
        raise SyntaxError
    return tree


@pytest.mark.wide
@pytest.mark.parametrize("seed", range(12))
def test_parser_matches_proto_schema_parser_and_yields_a_valid_descriptor(seed):
    """Comments between the tokens, which the library refuses, change nothing."""
    chance = Random(seed)
    tokens = random_file(chance)
    spaced = "".join(each + chance.choice((" ", "\r\n", "/* c */", "// c\n")) for each in tokens)
    schema = parse_protobuf_schema(spaced, {})
    assert schema.text == format_proto_file(library_tree(" ".join(tokens)))
    DescriptorPool().Add(FileDescriptorProto.FromString(b64decode(schema.text_in_format("serialized"))))


@pytest.mark.wide
@pytest.mark.parametrize("seed", range(12))
def test_parser_agrees_with_proto_schema_parser_on_mutated_files(seed):
    """One token is missing, or stands twice."""
    chance = Random(seed)
    tokens = random_file(chance)
    # The library joins `.a .a` to one name, and Confluent refuses a space in a name.
    places = [at for at, token in enumerate(tokens) if not token.startswith(".")]
    for at in chance.sample(places, 5):
        text = " ".join([*tokens[:at], *[tokens[at]] * chance.choice((0, 2)), *tokens[at + 1 :]])
        ours = is_accepted(parse_proto, InvalidSchema, text)
        assert ours == is_accepted(library_tree, Exception, text), tokens[max(at - 3, 0) : at + 3]
