/** The example pipelines of the first-run screen. They need only a shell and awk. */
import { templates } from '../../pipeline/templates.ts';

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

export const sweep = templates.sweep.text;
