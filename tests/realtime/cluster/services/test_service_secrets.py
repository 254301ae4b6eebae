"""The passwords of a service stay out of reports, JUnit files and errors."""

TESTS = """
import os, sys
SECRET = os.environ["SHOP_SECRET"]
ECHO = [sys.executable, "-c", "import os, sys; sys.exit(f'refused {sys.argv[1:]} {os.getenv(\\"DB_PASSWORD\\")}')"]

def fail(kafka, command, env=None):
    __tracebackhide__ = True
    with kafka.service(command, env=env):
        kafka.wait_until(lambda: False, 300)

def test_name(kafka): fail(kafka, [sys.executable, "missing.py", "--password=" + SECRET])
def test_output(kafka): fail(kafka, [*ECHO, "--token", SECRET])
def test_variable(kafka): fail(kafka, ECHO, {"DB_PASSWORD": SECRET})
def test_missing_program(kafka): fail(kafka, ["no-such-program", "--password=" + SECRET])
def test_line_in_a_list(kafka): fail(kafka, ["no-such-program --password=" + SECRET])
def test_line(kafka): fail(kafka, "billing --password=" + SECRET)
def test_placeholder(kafka): fail(kafka, ["billing", "db://shop:" + SECRET + "@{adress}"])
"""


def test_report_and_junit_file_lack_the_password(pytester, monkeypatch):
    monkeypatch.setenv("SHOP_SECRET", "tea4two99")
    pytester.makepyfile(TESTS)
    result = pytester.runpytest_subprocess("-p", "no:randomly", "--junitxml=junit.xml", "--tb=long")
    result.assert_outcomes(failed=7)
    for report in (result.stdout.str(), (pytester.path / "junit.xml").read_text("utf-8")):
        assert "missing.py --password=***" in report
        assert "refused ['--token', '***']" in report
        assert "tea4two99" not in report
