# Counts the primes below a limit with Python functions, one call for each range of numbers.
#
#   skein run examples/primes -p limit=10000000 --out primes
name: primes
params:
  limit: { type: integer, default: 1000000, description: Count the primes below this number }
modules:
  split:
    uses: ./steps.py#split
  count:
    uses: ./steps.py#count
    needs: [split]
    foreach: ${{ needs.split.outputs.ranges }}
  report:
    uses: ./steps.py#report
    needs: [count]
    outputs: { report: report.txt }
