"""Programs whose functions can be imported. `new` returns a pool with the given options."""

import asyncio
import concurrent.futures
import datetime
import decimal
import fractions
import functools
import itertools
import operator
import random

from lab import shapes, work

PROGRAMS, NUMERICAL_PROGRAMS = {}, {}
#: A `map` of this length is sent in chunks.
LONG = 300


def program(function):
    PROGRAMS[function.__name__] = function


def numerical(function):
    NUMERICAL_PROGRAMS[function.__name__] = function


def until_error(results):
    seen = []
    try:
        for result in results:
            seen.append(result)
    except Exception as error:
        return seen, error
    return seen, None


@program
def imported_random_function(new):
    return len(set(new().map(work.noise, range(12))))


@program
def generator_of_a_module(new):
    return len(set(new().map(work.own_noise, range(12))))


@program
def seed_inside_the_call(new):
    return list(new().map(work.seeded, range(4)))


@program
def generator_as_an_argument(new):
    return set(new().map(work.draw_from, [random.Random(1)] * LONG))


@program
def counter_lasts_as_long_as_its_process(new):
    counts = [new().submit(work.count, at).result() for at in range(12)]
    return len(set(counts)), max(count for _, count in counts) > 1, work.calls


@program
def variable_of_another_module(new):
    return list(new().map(work.at_rate, [2, 3, 4]))


@program
def two_names_of_one_dict(new):
    return list(new().map(work.at_depth, [2, 3]))


@program
def initializer_runs_once(new):
    return list(new(initializer=work.set_prefix, initargs=("x",)).map(work.prefixed, "abcdefgh"))


@program
def failed_initializer_breaks_the_pool(new):
    error = new(initializer=work.diverge_at, initargs=(1, 1)).submit(abs, 1).exception()
    return isinstance(error, concurrent.futures.BrokenExecutor)


@program
def pools_share_no_process(new):
    new(max_workers=1).submit(work.change_the_process).result()
    return set(new().map(work.describe_the_process, range(8)))


@program
def one_worker_runs_calls_in_order(new):
    return [count for _, count in new(max_workers=1).map(work.count, range(5))]


@program
def cached_function(new):
    return new().submit(work.paths, 90).result()


@program
def import_inside_the_function(new):
    return new().submit(work.late_import).result()


@program
def single_dispatch(new):
    return list(new().map(shapes.describe, [1, shapes.Square(1)]))


@program
def registry_and_sentinel(new):
    return new().submit(shapes.build, "Square").result() == shapes.Square(1)


@program
def result_leaves_the_local_class_alone(new):
    return new().submit(shapes.in_feet, 2).result().unit, shapes.Shape.unit


@program
def named_tuples_and_flags(new):
    return new().submit(work.echo, shapes.Corner(1, 2.0), ~shapes.Colour.RED).result()


@program
def bound_method_changes_a_copy(new):
    square = shapes.Square(1)
    return list(new().map(square.grow, range(LONG))), square


@program
def shared_argument_is_changed(new):
    return list(new().map(work.fill, itertools.repeat({}), range(LONG)))


@program
def partial_argument_is_changed(new):
    return list(new().map(functools.partial(work.fill, {}), range(LONG)))


@program
def chosen_chunks_share_their_arguments(new):
    return list(new().map(work.fill, itertools.repeat({}), range(7), chunksize=3))


@program
def result_is_a_reused_buffer(new):
    return list(new().map(work.reuse_buffer, range(LONG)))


@program
def one_object_in_two_arguments(new):
    cycle = []
    cycle.append(cycle)
    return new().submit(operator.is_, cycle, cycle[0]).result()


@program
def numbers_keep_their_types(new):
    numbers = [1.0, -0.0, 2**80 + 1, float("nan"), 1j, True]
    numbers += [decimal.Decimal("1.10"), fractions.Fraction(1, 3)]
    return new().submit(work.echo, *numbers).result()


@program
def keywords_and_containers(new):
    given = {2: (b"\xff", "\udc80"), 1: {datetime.timedelta(1)}}
    return new().submit(work.echo, fn=given, self=None).result()


@program
def large_argument_and_result(new):
    data = random.Random(2).randbytes(300_000)
    return new().submit(operator.mul, data, 2).result() == data * 2


@program
def shortest_iterable_ends_the_map(new):
    return list(new().map(pow, itertools.count(), [2, 3, 4])), list(new().map(abs, []))


@program
def exception_keeps_its_attributes(new):
    error = new().submit(work.diverge_at, 3, 3).exception()
    return (
        type(error) is work.Diverged,
        error.args,
        error.step,
        "diverge_at" in str(error.__cause__),
    )


@program
def missing_file(new):
    error = new().submit(open, "no such file").exception()
    return error, error.filename


@program
def exit_inside_the_call(new):
    return new().submit(work.leave, 3).exception(), new().submit(abs, -1).result()


@program
def exception_in_a_long_map(new):
    return until_error(new().map(work.diverge_at, [200] * LONG, range(LONG)))


@program
def unpicklable_result_in_a_long_map(new):
    results, error = until_error(new().map(work.lock_at, [200] * LONG, range(LONG)))
    return results, "pickle" in str(error)


@program
def failed_call_leaves_the_others_alone(new):
    futures = [new().submit(divmod, 6, by) for by in range(-2, 3)]
    return [future.exception() or future.result() for future in futures]


@program
def awaited_calls(new):
    async def main():
        loop = asyncio.get_running_loop()
        return await asyncio.gather(*(loop.run_in_executor(new(), pow, 2, n) for n in range(3)))

    return asyncio.run(main())


@numerical
def numpy_generators(new):
    from lab import arrays

    return [len(set(column)) for column in zip(*new().map(arrays.noise, range(12)))]


@numerical
def numpy_seed_sequences(new):
    from lab import arrays

    return list(new().map(arrays.from_seed, arrays.np.random.SeedSequence(5).spawn(3)))


@numerical
def numpy_array_is_changed(new):
    from lab import arrays

    zeros = arrays.np.zeros(2, dtype="float32")
    return list(new().map(arrays.add_in_place, [zeros] * LONG, range(LONG))), zeros


@numerical
def numpy_large_array_is_writable(new):
    from lab import arrays

    result = new().submit(arrays.add_in_place, arrays.np.ones((600, 400), order="F"), 1).result()
    return result.sum(), result.flags.f_contiguous, result.flags.writeable


@numerical
def pandas_keeps_index_and_types(new):
    import pandas as pd
    from lab import arrays

    values = pd.array([1, None, 3], dtype="Int64")
    frame = pd.DataFrame({"site": pd.Categorical(["b", "a", "b"]), "value": values})
    return new().submit(arrays.totals, frame).result()


@numerical
def pandas_frame_is_changed(new):
    import pandas as pd
    from lab import arrays

    return set(new().map(arrays.add_column, [pd.DataFrame({"a": [1]})] * 130, range(130)))
