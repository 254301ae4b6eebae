"""The format of java.util.Properties."""

import pytest

from minikafka.core.base.properties import parse_properties

# What java.util.Properties of Java 21 gives for the same bytes, but without trailing spaces.
JAVA = [
    (b"a=1\nb:2\nc 3\nd = 4 \n  e\t:\t5\r\nf=6\rg=7", "a=1 b=2 c=3 d=4 e=5 f=6 g=7"),
    (b"# comment \\\na=1\n! other\n   \n#b=2", "a=1"),
    (b"a=x,\\\n    y,\\\r\n\tz\nb=2", "a=x,y,z b=2"),
    (rb"q=C:\\dir" + b"\nr\\:s=t\\=u\nv=\\u0041\\q", "q=C:\\dir r:s=t=u v=Aq"),
    (b"a==b\nb:=c\nc=# no comment\n\\#d=1", "a==b b==c c=#_no_comment #d=1"),
    (b"a=1\na=2\nb\nc=\nlast=x\\", "a=2 b= c= last=x"),
]


@pytest.mark.parametrize(("data", "expected"), JAVA)
def test_properties_are_parsed_as_in_java(data: bytes, expected: str) -> None:
    found = parse_properties(data)
    assert [f"{name}={text}".replace(" ", "_") for name, text in found.items()] == (expected.split(" "))


@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le", "utf-32", "latin-1"])
def test_properties_in_another_encoding_are_refused(encoding: str) -> None:
    with pytest.raises(ValueError, match="is not UTF-8; save the file as UTF-8"):
        parse_properties("broker.rack=Zürich".encode(encoding))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_properties_are_read_in_utf8(encoding: str) -> None:
    text = "num.partitions=3\r\nbroker.rack=Zürich"
    found = parse_properties(text.encode(encoding))
    assert found == {"num.partitions": "3", "broker.rack": "Zürich"}
