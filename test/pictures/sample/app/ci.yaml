name: ci
source: .
params:
  ref: { default: main, description: The branch to test }
  coverage: { type: boolean, default: true, description: Measure the test coverage }
on:
  webhook: { provider: github, secret: GITHUB_WEBHOOK_SECRET }
modules:
  checkout:
    run: ls; sleep 1
  lint:
    needs: checkout
    run: sleep 2; echo 'All checks passed!'
  build:
    needs: checkout
    outputs: { notes: NOTES.md }
    run: |
      sleep 4
      printf '# Build notes\n\n- Timestamps are stored in **UTC**.\n- Run `app migrate` first.\n' > NOTES.md
  test:
    needs: [lint, build]
    strategy:
      fail-fast: false
      matrix:
        python: ['3.11', '3.12', '3.13', '3.14']
        db: [sqlite, postgres, mysql]
        exclude: [{ python: '3.14', db: sqlite }]
    env: { PYTHON: '${{ matrix.python }}', DB: '${{ matrix.db }}' }
    services:
      database: { run: bash database.sh, ready: test -e ready, timeout: 15s }
    outputs: { report: { path: report.txt, optional: true } }
    outputs-on-failure: true
    steps:
      - name: Install dependencies
        run: for name in sqlalchemy alembic pytest; do echo "Installed $name"; sleep 0.5; done
      - name: Migrate the database
        run: sleep 1; echo "Applied 14 migrations to $DB"
      - name: Run tests
        run: set -o pipefail; bash tests.sh | tee report.txt
      - name: Upload coverage
        run: echo "coverage=9$((SKEIN_ITEM_INDEX % 4)).5" >> "$SKEIN_OUTPUT"
  coverage:
    after: test
    outputs: { report: coverage.html }
    run: |
      sleep 2
      echo '<h1>Coverage: 92%</h1><table><tr><td>sessions.py<td>88%<tr><td>store.py<td>96%</table>' > coverage.html
  package:
    needs: test
    run: sleep 2
