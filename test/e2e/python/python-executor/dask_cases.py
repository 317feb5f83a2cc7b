"""Dask's shuffles and writers. python-executor.e2e.ts runs this with a recent and an older Dask."""

import contextlib
import gc
import os
import tempfile
import unittest
from pathlib import Path

import dask.array
import dask.bag
import dask.dataframe
import numpy
import pandas
import partd
import skein
import zarr

LARGE = 200_000
#: This absolute path names another directory in each process, as a path on a node's own disk does.
UNSHARED = "/proc/self/cwd"


def litter(value):
    Path("scratch").touch()
    return value


class ChunkFiles:
    """A target of `store` that is of no type that Skein knows."""

    def __init__(self, path):
        self.path = path

    def __setitem__(self, index, values):
        os.makedirs(self.path, exist_ok=True)
        numpy.save(f"{self.path}/{index[0].start}", values)


def table():
    return dask.dataframe.from_pandas(pandas.DataFrame({"key": range(40, 0, -1), "a": 1}), 2)


def ones():
    return dask.array.ones(4, chunks=2)


WRITERS = {
    "csv": lambda path: table().to_csv(f"{path}/*.csv"),
    "json": lambda path: table().to_json(f"{path}/*.json"),
    "npy": lambda path: dask.array.to_npy_stack(path, ones()),
    "parquet": lambda path: table().assign(b=2).to_parquet(path, partition_on="a"),
    "text": lambda path: dask.bag.range(4, 2).map(str).to_textfiles(f"{path}/*.txt"),
    "zarr": lambda path: ones().to_zarr(path),
}


class Dask(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.executor = skein.SkeinExecutor(labels={"rack": "n0"})
        cls.addClassCleanup(cls.executor.shutdown)

    def setUp(self):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        stack.callback(os.chdir, os.getcwd())
        os.chdir(directory)
        # The store of a shuffle needs its directory when it is finalized.
        stack.callback(gc.collect)
        # Each call has its own working directory, so "." stands for a node's own disk.
        stack.enter_context(dask.config.set(temporary_directory=".", scheduler=self.executor))

    def test_writers_raise_if_the_node_lacks_their_target(self):
        with self.assertRaisesRegex(skein.ConfigurationError, "out.zarr"):
            ones().to_zarr("out.zarr" if zarr.__version__ >= "3" else f"{UNSHARED}/out.zarr")
        with self.assertRaisesRegex(skein.ConfigurationError, "'stack'"):
            dask.array.to_npy_stack("stack", ones())

    def test_the_files_of_an_unknown_target_come_back(self):
        for name, options in (("a", {}), ("b", {"scheduler": "processes", "pool": self.executor})):
            ones().store(ChunkFiles(name), lock=False, **options)
            self.assertEqual(sorted(os.listdir(name)), ["0.npy", "2.npy"])

    @unittest.skipUnless(os.path.exists(UNSHARED), "needs /proc")
    def test_writers_raise_if_only_the_node_has_their_directory(self):
        for name, write in WRITERS.items():
            os.symlink(UNSHARED, name)
            path = os.path.abspath(name)
            if name == "zarr":
                # The metadata would be here, and the chunks on the node.
                with self.assertRaisesRegex(skein.ConfigurationError, "zarr/array.*not share"):
                    write(f"{path}/array")
                continue
            refusal = self.assertRaisesRegex(skein.ConfigurationError, f"/{name}.*not share")
            with self.subTest(name), refusal:
                write(path)
        with self.assertRaisesRegex(skein.ConfigurationError, "does not share"):
            WRITERS["csv"](UNSHARED)

    def test_writers_fill_a_shared_directory_as_local_threads_do(self):
        def written(write, name):
            root = Path(name).absolute()
            write(str(root))
            files = filter(Path.is_file, root.rglob("*"))
            return {file.relative_to(root): file.read_bytes() for file in files}

        for name, write in WRITERS.items():
            with self.subTest(name):
                with dask.config.set(scheduler="threads"):
                    expected = written(write, f"local-{name}")
                self.assertEqual(written(write, name), expected)
        # Dask makes this path absolute, and the node is on this machine.
        table().to_csv("relative.csv", single_file=True)
        self.assertEqual(len(pandas.read_csv("relative.csv")), 40)

    def test_a_writer_passes_on_the_error_of_its_task(self):
        lines = dask.bag.from_sequence([0]).map(lambda number: str(1 / number))
        self.assertRaises(ZeroDivisionError, lines.to_textfiles, "*.txt")
        self.assertEqual(os.listdir(), ["0.txt"])

    def test_scratch_files_do_not_fail_a_writer(self):
        source = ones().map_blocks(litter)
        source.to_zarr(os.path.abspath("out.zarr"))
        self.assertEqual(zarr.open("out.zarr")[:].tolist(), [1] * 4)
        source.store(ChunkFiles(os.path.abspath("parts")), lock=False)
        self.assertEqual(sorted(os.listdir("parts")), ["0.npy", "2.npy"])

    def test_dataframes_are_shuffled_without_a_shared_directory(self):
        frame, keys = table(), list(range(1, 41))
        merged = frame.merge(frame.rename(columns={"a": "b"}), on="key")
        pool = {"scheduler": "processes", "pool": self.executor}
        for options in ({"chunksize": 1}, {"chunksize": 3}, pool):
            found = merged.compute(**options)
            self.assertEqual(sorted(found.values.tolist()), [[key, 1, 1] for key in keys])
        self.assertEqual(list(frame.set_index("key").a.cumsum().compute().index), keys)
        shuffled = frame.shuffle("a").map_partitions(lambda part: part.key)
        self.assertEqual(sorted(shuffled.compute(**pool)), keys)

    def test_a_bag_is_grouped_on_the_nodes_without_a_shared_directory(self):
        client = os.getpid()
        pool = {"scheduler": "processes", "pool": self.executor}
        for partitions, options in ((1, pool), (2, {})):
            groups = dask.bag.range(10, partitions).groupby(
                lambda n: os.getpid() != client and n % 2
            )
            sums = groups.map(lambda pair: sum(pair[1]))
            found = sums.compute(**{"scheduler": self.executor, **options})
            self.assertEqual(sorted(found), [20, 25])
            again = sums.groupby(lambda n: n % 5).map(lambda pair: sum(pair[1]))
            self.assertEqual(again.compute(**options), [45])

    def test_writes_that_would_be_lost_are_refused(self):
        for size, chunks in ((4, 2), (4, 4), (LARGE, LARGE // 2), (LARGE, LARGE)):
            source = dask.array.ones(size, chunks=chunks) + 1
            with self.assertRaisesRegex(skein.ConfigurationError, "dask.array.store"):
                source.store(numpy.zeros(size), lock=False, scheduler=self.executor)
        with self.assertRaisesRegex(skein.ConfigurationError, "Zarr array in memory"):
            ones().store(zarr.zeros((4,), store=zarr.storage.MemoryStore()), lock=False)
        write = dask.delayed(partd.Dict)().append({"key": b"row"})
        with self.assertRaisesRegex(skein.ConfigurationError, "dataframe.shuffle.method"):
            write.compute(scheduler=self.executor)

    def test_a_store_that_returns_its_values_warns_of_the_unchanged_target(self):
        source = dask.array.arange(4, chunks=2)
        options = {"lock": False, "return_stored": True, "scheduler": self.executor}
        for compute in (True, False):
            with self.assertWarnsRegex(RuntimeWarning, "Only the returned array"):
                stored = source.store(numpy.zeros(4), compute=compute, **options)
                self.assertEqual(stored.compute(scheduler=self.executor).tolist(), [0, 1, 2, 3])


if __name__ == "__main__":
    unittest.main()
