"""What the tests of programs on S3 share. Import it before any SDK, which would otherwise seek its keys elsewhere."""
import contextlib
import hashlib
import hmac
import html
import http.client
import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from urllib.parse import quote, urlencode

KEY, REGION = "minioadmin", "us-east-1"
ENDPOINT = os.environ["AWS_ENDPOINT_URL"]
HOST = ENDPOINT.removeprefix("http://")
os.environ.update(AWS_ACCESS_KEY_ID=KEY, AWS_SECRET_ACCESS_KEY=KEY, AWS_REGION=REGION, AWS_DEFAULT_REGION=REGION)
os.environ.update(AWS_ALLOW_HTTP="true", AWS_EC2_METADATA_DISABLED="true", OPENBLAS_NUM_THREADS="1")


def rounds() -> Iterator[str]:
    """Gives each round of a driver an ID. The imports of these libraries cost as much as ten rounds."""
    for number in range(10):
        yield f"{os.environ['WHITEWATER_SEED']}-{number}"
        time.sleep(0.3)


def report(outcome: str, name: str) -> None:
    with open(os.environ["WHITEWATER_OUTCOMES"], "a") as outcomes:
        outcomes.write(f"{outcome} {name}\n")


@contextlib.contextmanager
def step(name: str, *refusals: type[Exception]) -> Iterator[None]:
    """`refusals` are the errors which say that nothing was changed."""
    report("unknown", name)
    try:
        yield
    except refusals:
        report("refusal", name)
    except Exception as error:  # noqa: BLE001 - Any error is an honest answer.
        print(f"{name}: {error}")
    else:
        report("success", name)


def told(outcome: str, prefix: str = "") -> set[str]:
    with open(os.environ["WHITEWATER_OUTCOMES"]) as outcomes:
        return {name for word, name in map(str.split, outcomes) if word == outcome and name.startswith(prefix)}


def exactly_once(rows: list[str]) -> None:
    """Each step whose name begins with `row-` adds that name."""
    for name in sorted(told("success", "row-") - set(rows)):
        sys.exit(f"{name} was acknowledged, and is lost")
    for name in sorted(told("refusal", "row-") & set(rows)):
        sys.exit(f"{name} was refused, and is stored")
    for name in sorted(name for name in rows if rows.count(name) > 1):
        sys.exit(f"{name} is stored twice")


def run(*command: str) -> bytes:
    done = subprocess.run(command, capture_output=True, stdin=subprocess.DEVNULL, check=False, timeout=10)
    if done.returncode != 0:
        raise OSError(done.stderr.decode(errors="replace"))
    return done.stdout


def ask(method: str, key: str, body: bytes = b"", **query: str) -> bytes | None:
    """Sends a signed request without the program under test. Returns None for a missing object."""
    now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
    path, scope = quote(f"/lake/{key}"), f"{now[:8]}/{REGION}/s3/aws4_request"
    parameters = urlencode(sorted(query.items()), quote_via=quote)
    fields = {"host": HOST, "x-amz-content-sha256": "UNSIGNED-PAYLOAD", "x-amz-date": now}
    lines = [method, path, parameters, *(f"{name}:{value}" for name, value in fields.items()), "", ";".join(fields)]
    digest = hashlib.sha256("\n".join([*lines, "UNSIGNED-PAYLOAD"]).encode()).hexdigest()
    signature = f"AWS4{KEY}".encode()
    for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{digest}"]:
        signature = hmac.digest(signature, part.encode(), "sha256")
    proof = f"AWS4-HMAC-SHA256 Credential={KEY}/{scope}, SignedHeaders={';'.join(fields)}, Signature={signature.hex()}"
    with contextlib.closing(http.client.HTTPConnection(HOST, timeout=10)) as connection:
        connection.request(method, f"{path}?{parameters}", body, fields | {"authorization": proof})
        response = connection.getresponse()
        if response.status >= 300 and response.status != 404:
            raise OSError(f"{method} {path}: status {response.status}")
        return None if response.status == 404 else response.read()


def sizes() -> dict[str, int]:
    """Returns the size of each object."""
    found: dict[str, int] = {}
    while True:
        page = (ask("GET", "", marker=max(found, default="")) or b"").decode()
        found |= {html.unescape(key): int(size) for key, size in re.findall("<Key>(.*?)</Key>.*?<Size>(.*?)<", page)}
        if "<IsTruncated>true" not in page:
            return found
