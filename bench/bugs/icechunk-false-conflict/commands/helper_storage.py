import icechunk
from helper_s3 import ENDPOINT, KEY, REGION

STORAGE = icechunk.s3_storage(
    bucket="lake",
    prefix="r",
    endpoint_url=ENDPOINT,
    region=REGION,
    allow_http=True,
    force_path_style=True,
    access_key_id=KEY,
    secret_access_key=KEY,
)
