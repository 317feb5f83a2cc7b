# The ci.yml of redis/redis: two builds with all tests, five without.
name: redis-ci
source: .
env: { REDIS_CFLAGS: -Werror }
modules:
  test:
    strategy: { matrix: { build: [BUILD_TLS=yes, SANITIZER=address] }, fail-fast: false }
    requires: { os: linux, tools: [make, tclsh] }
    timeout: 6h
    run: |
      make "${{ matrix.build }}"
      ./runtest --verbose --tags -slow --dump-logs
      ./runtest-moduleapi --verbose --dump-logs
      ./runtest-sentinel
      ./runtest-cluster
  build:
    strategy:
      matrix:
        include:
          [{ os: linux, goal: 32bit }, { os: linux, goal: MALLOC=libc }, { os: darwin, goal: all }]
      fail-fast: false
    requires: { os: '${{ matrix.os }}', tools: [make] }
    run: make "${{ matrix.goal }}"
  container:
    strategy:
      matrix:
        include:
          - {
              image: debian:oldoldstable,
              install: apt-get update && apt-get install -y build-essential,
            }
          - { image: centos:7, install: yum -y install gcc make }
      fail-fast: false
    requires: { tools: [docker] }
    run: docker run --rm -v "$PWD:/src" -w /src -e REDIS_CFLAGS "${{ matrix.image }}" sh -c "${{ matrix.install }} && make"
