/** The example pipelines of the first-run screen. They need only a shell and awk. */

export const fanOut = `name: count-primes
modules:
  split:
    run: echo 'limits=[1000,10000,50000]' >> "$SKEIN_OUTPUT"
  count:
    needs: split
    foreach: \${{ needs.split.outputs.limits }}
    env:
      LIMIT: \${{ item }}
    run: |
      awk -v limit="$LIMIT" 'BEGIN {
        for (n = 2; n < limit; n++) { for (d = 2; d * d <= n && n % d; d++); if (d * d > n) found++ }
        print found " primes below " limit
      }' | tee count.txt
    outputs: { count: count.txt }
  collect:
    needs: count
    inputs:
      COUNTS: \${{ needs.count.outputs.count }}
    run: cat "$COUNTS"/*/count.txt | tee report.txt
    outputs: { report: report.txt }
`;

export const matrix = `name: test-matrix
modules:
  build:
    run: echo "Replace this with your build command"
  test:
    needs: build
    strategy:
      matrix:
        version: [20, 22, 24]
        database: [postgres, mysql, sqlite]
    env:
      VERSION: \${{ matrix.version }}
      DATABASE: \${{ matrix.database }}
    run: echo "Replace this with your tests for version $VERSION and $DATABASE"
`;

export const sweep = `name: sweep
params:
  steps: { type: integer, default: 20, min: 1 }
modules:
  trial:
    description: Minimises (x - 3)^2 by gradient descent
    strategy:
      matrix:
        rate: [0.01, 0.03, 0.1]
        momentum: [0, 0.5, 0.9]
    env:
      RATE: \${{ matrix.rate }}
      MOMENTUM: \${{ matrix.momentum }}
      STEPS: \${{ params.steps }}
      LC_ALL: C
    run: |
      awk -v rate="$RATE" -v momentum="$MOMENTUM" -v steps="$STEPS" 'BEGIN {
        for (i = 0; i < steps; i++) { v = momentum * v - rate * 2 * (x - 3); x += v }
        printf "loss=%.6f\\n", (x - 3) ^ 2
      }' | tee -a "$SKEIN_OUTPUT"
`;
