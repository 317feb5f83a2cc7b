# Builds a C program at several optimisation levels, and tests each build against its own Redis server.
#
#   skein run examples/redis-counter --logs
#   skein run examples/redis-counter -p 'levels=["O0","O2","Os"]'    compiles and tests only the new level
name: redis-counter
source: [Makefile, src]
params:
  levels: { default: '["O0", "O2"]', description: Optimisation levels as a JSON list }
modules:
  build:
    strategy:
      matrix:
        level: ${{ fromJSON(params.levels) }}
    requires: { tools: [cc, make] }
    # After a change to the sources, make starts from the objects of the latest build at this level.
    cache:
      key: redis-counter-${{ matrix.level }}-${{ hashFiles('Makefile', 'src/*') }}
      restore-keys: ['redis-counter-${{ matrix.level }}-']
      paths: [build]
    steps:
      - name: Compile
        run: make OPTIMISE=-${{ matrix.level }}
      - name: Package
        run: cp build/counter "counter-${{ matrix.level }}"
    outputs:
      program: counter-${{ matrix.level }}

  test:
    needs: [build]
    foreach: ${{ needs.build.outputs.program }}
    source: false
    requires: { tools: [redis-server, redis-cli] }
    # A program that has already passed is not tested again.
    cache: strict
    services:
      redis:
        run: redis-server --bind 127.0.0.1 --port "$REDIS_PORT" --save ''
        port: REDIS_PORT
    steps:
      - name: Count twice
        run: |
          "${{ item.path }}" "$REDIS_PORT" visits
          "${{ item.path }}" "$REDIS_PORT" visits
      - name: Check the stored count
        run: test "$(redis-cli -p "$REDIS_PORT" get visits)" = 2
