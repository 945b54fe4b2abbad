"""A web application that answers with its version. The file /etc/breaks-VERSION makes it answer with an error."""
import http.server
import pathlib
import time

VERSION = pathlib.Path(__file__).with_name("version").read_text().strip()


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        time.sleep(0.05)
        self.send_response(500 if pathlib.Path(f"/etc/breaks-{VERSION}").exists() else 200)
        self.send_header("Content-Length", str(len(VERSION)))
        self.end_headers()
        self.wfile.write(VERSION.encode())

    do_POST = do_GET

    def log_message(self, *_: object) -> None:
        pass


time.sleep(3 if VERSION.endswith("slow") else 0)
http.server.ThreadingHTTPServer.request_queue_size = 64
http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
