"""A Django application that answers with its version and the number of its products. PG* variables name its database."""
import os
import pathlib
import sys
import threading

from django.conf import settings
from django.core.management import execute_from_command_line
from django.db import connection
from django.http import HttpRequest, HttpResponse
from django.urls import path

VERSION = pathlib.Path(__file__).with_name("version").read_text().strip()


def crash() -> None:
    print("the shop has crashed", file=sys.stderr, flush=True)
    os._exit(1)


def index(_: HttpRequest) -> HttpResponse:
    with connection.cursor() as cursor:
        cursor.execute("INSERT INTO visits VALUES (%s, %s)", [VERSION, os.uname().nodename])
        cursor.execute("SELECT count(*) FROM products")
        (count,) = cursor.fetchone()
    if VERSION == "crashes":
        threading.Timer(2, crash).start()
    return HttpResponse(f"{VERSION}:{count}")


settings.configure(
    ALLOWED_HOSTS=["localhost", "lb1"],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "shop"}},
    INSTALLED_APPS=["store"],
    ROOT_URLCONF=__name__,
)
urlpatterns = [path("", index)]

# Django skips finished migrations, so its own table would hide a needless run.
if sys.argv[1] == "migrate":
    with open("/var/tmp/migrations", "a") as log:
        print(VERSION, file=log)
execute_from_command_line()
