import json
from urllib.error import HTTPError
from urllib.request import Request, urlopen

URL = "http://127.0.0.1:7374"
HEADERS = {}  # If a request needs the token: {"Authorization": "Bearer TOKEN"}

def call(path, body=None):
    """Sends a GET, or a POST if there is a body. Returns a list of JSON objects."""
    try:
        response = urlopen(Request(URL + path, body, HEADERS))
    except HTTPError as error:
        if error.code != 424:  # A wait without a success still has its results.
            raise
        response = error
    with response:
        return [json.loads(line) for line in response]
