"""A segmented sieve of Eratosthenes."""

from math import isqrt


def count_primes(start: int, end: int) -> int:
    """Counts the primes from `start` up to, but not including, `end`."""
    start = max(start, 2)
    is_prime = bytearray([1]) * (end - start)
    for factor in range(2, isqrt(end) + 1):
        first = max(factor * factor, start + -start % factor)
        is_prime[first - start :: factor] = bytes(len(range(first, end, factor)))
    return sum(is_prime)
