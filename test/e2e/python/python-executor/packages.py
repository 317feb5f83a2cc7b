"""The option `packages`, on a node that has micromamba but no Python."""

import subprocess
import sys
import unittest

import joblib
import numpy
import skein

MAJOR, MINOR = sys.version_info[:2]
OWN, OLDER = f"{MAJOR}.{MINOR}", f"{MAJOR}.{MINOR - 1}"
PACKAGES = [f"numpy={numpy.__version__}", f"joblib={joblib.__version__}"]

#: Prints how many bytes it has sent to the node.
SCRIPT = f"""
import numpy, skein
from unittest import mock
with skein.SkeinExecutor(packages={PACKAGES}) as executor:
    transport = executor.client.transport
    with mock.patch.object(transport, "exchange", wraps=transport.exchange) as exchange:
        data = executor.put(numpy.arange(2_500_000))
        assert executor.submit(numpy.max, data).result() == 2_499_999
    bodies = [call.args[0].body or b"" for call in exchange.call_args_list]
    print(sum(sum(map(len, body())) if callable(body) else len(body) for body in bodies))
"""


def versions():
    return sys.version_info[:2], numpy.__version__, sys.prefix


class Packages(unittest.TestCase):
    def test_a_call_gets_the_packages_and_the_callers_version_of_python(self):
        with skein.SkeinExecutor(packages=PACKAGES) as executor:
            found = executor.submit(versions).result()
            self.assertEqual(executor._max_workers, 2)
        self.assertEqual(found[:2], versions()[:2])
        self.assertNotEqual(found[2], sys.prefix)

    def test_joblib_passes_them_on(self):
        skein.register_joblib(packages=PACKAGES)
        with joblib.parallel_config(backend="skein", n_jobs=-1):
            found = joblib.Parallel()(joblib.delayed(numpy.square)(each) for each in range(3))
        self.assertEqual(found, [0, 1, 4])

    def test_a_script_that_starts_again_does_not_upload_its_data_again(self):
        first, second = (int(subprocess.check_output([sys.executable, "-c", SCRIPT])) for _ in "12")
        self.assertGreater(first, 20_000_000)
        self.assertLess(second, 20_000)

    def test_another_version_of_python_is_refused(self):
        for version in (f"={OLDER}", f" {OLDER}.*", f"<{OWN}", f"!={OWN}.*", f"={OLDER}=*_cpython"):
            with self.assertRaisesRegex(skein.ConfigurationError, f"runs on Python {OWN}"):
                skein.SkeinExecutor(packages=[f"conda-forge::python{version}"])
        for version in ("", "=3", f"={OWN}.1", f" >= {OLDER}, <4", f"={OLDER}|{OWN}", f"~={OLDER}"):
            skein.SkeinExecutor(packages=[f"python{version}", "python-dateutil=2"]).shutdown()

    def test_anything_but_a_list_of_packages_is_refused(self):
        for packages in ("numpy", ["environment.yml"], [3], ["numpy=${{ params.x }}"]):
            with self.assertRaisesRegex(skein.ConfigurationError, "must be a list such as"):
                skein.SkeinExecutor(packages=packages)

    def test_a_package_that_does_not_exist_fails_the_call(self):
        with skein.SkeinExecutor(packages=["no-such-package-at-all"]) as executor:
            error = executor.submit(abs, 1).exception()
        self.assertIn("no-such-package-at-all", str(error))


if __name__ == "__main__":
    unittest.main()
