"""Puts today's libraries beneath the compiled tests and samples of a release, as an upgrade of the packages would."""
import shutil
from pathlib import Path

# The release keeps its own tests and their runner.
KEPT = ("Serf.Library.Tests", "xunit.")


def replace_libraries(released: Path, today: Path) -> None:
    build = today / "artifacts/bin/Serf.Library.Tests/debug"
    libraries = [path for path in build.glob("*.dll") if not path.name.startswith(KEPT)]
    if build / "Serf.Native.Cluster.dll" not in libraries:
        raise FileNotFoundError(f"Today's libraries have not been built in {build}")

    for settings in released.glob("artifacts/bin/*/debug/*.runtimeconfig.json"):
        application = settings.parent
        if not (application / "Serf.Native.Cluster.dll").exists():
            continue
        for library in libraries:
            # A new file, because another run may have mapped the old one.
            (application / library.name).unlink(missing_ok=True)
            shutil.copy(library, application)
        # Without this list, the runtime also finds the dependencies that the release did not have.
        for dependencies in application.glob("*.deps.json"):
            dependencies.unlink()
