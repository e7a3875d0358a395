"""Repeats each request on one connection until a fault has hit it, and checks what the client and the server have seen."""
import http.client
import itertools
import re
import time

S3 = {"x-amz-content-sha256": "0"}
connection = http.client.HTTPConnection("n1", 8080, timeout=60)


def ask(method, path, body=None, headers=None):
    try:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        return response.status, response.read()
    except http.client.IncompleteRead as error:
        connection.close()
        return "cut", error.partial
    except ConnectionResetError:
        connection.close()
        return "reset", b""


def until_changed(usual, method, path, body=None, headers=None):
    for number in itertools.count():
        own = path.replace("#", str(number))
        answer = ask(method, own, body, headers)
        if answer != (200, usual):
            return *answer, ask("GET", own)[1]
        time.sleep(0.05)


large, upload = bytes(range(256)) * 20000, bytes(6 << 20)
for name, expected in [("before", (429, b"0")), ("after", (502, b"1")), ("reset", ("reset", b"1"))]:
    status, _, count = until_changed(b"stored", "POST", f"/{name}/#", upload, {"Expect": "100-continue"})
    assert (status, count) == expected, (name, status, count)

for _ in range(5):
    assert ask("GET", "/empty") == (200, b"")
assert until_changed(large, "GET", "/large") == ("cut", large[: len(large) // 2], large)

status, body, count = until_changed(b"stored", "POST", "/lake/#?uploadId=1", b"<parts/>", S3)
assert (status, count) == (200, b"0") and b"<Code>InternalError" in body, body

while b"Token" not in (first := ask("GET", "/lake?list-type=2", None, S3)[1]):
    time.sleep(0.05)
token = re.search("Token>(.*?)<", first.decode())[1]
for _ in range(2):
    second = ask("GET", f"/lake?continuation-token={token}&list-type=2", None, S3)[1]
    assert [re.findall("<Key>(.)", page.decode()) for page in (first, second)] == [["a", "b"], ["c", "d", "e"]]
