/**
 * Says how to get what a skipped test needs. node:test passes a skip on only as text, so its reason
 * names each prerequisite, as in `needs root and Perl`, and the summary looks those names up here.
 */

/** Debian's packages, by the name that a reason uses for the program. */
const DEBIAN_PACKAGES: Readonly<Record<string, string>> = {
  ...sameNames('bash bindfs bubblewrap busybox-static catatonit chromium cmake containerd crun'),
  ...sameNames('curl dash dbus docker-registry ffmpeg fish flac gcc git iproute2 jq ksh make mksh'),
  ...sameNames('nginx ntfs-3g openssl parallel perl podman prometheus python3 redis-server rsync'),
  ...sameNames('runc systemd tar tini toybox util-linux zsh'),
  bsdtar: 'libarchive-tools',
  busybox: 'busybox-static',
  bwrap: 'bubblewrap',
  dockerd: 'docker.io',
  ffprobe: 'ffmpeg',
  getent: 'libc-bin',
  ip: 'iproute2',
  nft: 'nftables',
  nice: 'coreutils',
  pip: 'python3-pip',
  qemu: 'qemu-system-x86',
  setpriv: 'util-linux',
  setuptools: 'python3-setuptools',
  'systemd-analyze': 'systemd',
  tc: 'iproute2',
  venv: 'python3-venv',
  wheel: 'python3-wheel',
};

const CONDA_PACKAGES: Readonly<Record<string, string>> = {
  ...sameNames('act actionlint docker-compose gitea mailpit mypy ntfy ruff shellcheck uv'),
  etcd: 'etcd',
  helm: 'kubernetes-helm',
  'kube-apiserver': 'kubernetes-server',
  kubectl: 'kubernetes-client',
  pwsh: 'powershell',
};

/** Each variable names a program in an environment that has these packages from conda-forge. */
const VARIABLES: Readonly<Record<string, readonly [program: string, packages: string]>> = {
  TEST_MICROMAMBA_OLDEST: ['micromamba', 'micromamba=2.0.5'],
  TEST_POETRY: ['poetry', 'poetry'],
  TEST_PYTHON_ML: ['python3', 'cloudpickle scikit-learn dask-core ipython pandas pyarrow zarr'],
  TEST_PYTHON_OLDEST: ['python3', 'python=3.9'],
  TEST_PYTHON_OLD_DASK: [
    'python3',
    'python=3.9 cloudpickle dask-core=2024.8 dask-expr pandas pyarrow zarr',
  ],
  TEST_PYTHON_OTEL: ['python3', 'opentelemetry-exporter-otlp-proto-http opentelemetry-sdk'],
};

const OTHER_REMEDIES: readonly (readonly [prerequisite: RegExp, remedy: string])[] = [
  [/\broot\b/, 'run the tests as root, on a disposable machine'],
  [/\b(?:namespaces?|FUSE|cgroup v2)\b/, 'use a Linux host or a privileged container'],
  [/\b(?:Linux|POSIX|Unix|Windows|macOS)\b|\/proc\b/, 'run the tests on Linux'],
  [/^Python\b/, 'run `apt-get install python3`'],
  [/\bmicromamba\b/, 'install micromamba, and put it on the PATH'],
  [/\bconda-forge\b/, 'check that micromamba can reach conda-forge'],
  [/\bgitlab-ci-local\b/, 'run `npm install -g gitlab-ci-local@4.75.1`'],
  [/\bVitePress\b/, 'run `npm run site`, which installs it'],
  [/\bNode\.js older\b/, 'put Node.js 18 or 20 on the PATH'],
  [/\bNode\.js\b.*\b24\b|\bnpm package node\b/, 'run `npm ci`, which installs Node.js 24'],
  [/\btemporary directory\b/, 'set TMPDIR to a directory on ext4, XFS or Btrfs'],
  [/\bmulticast\b/, 'allow multicast on UDP port 5353'],
  [/\bIPv6\b/, 'enable IPv6 on the loopback interface'],
  [
    /\bTEST_MONOREPO_TOOLS\b/,
    'run `npm install --prefix DIR pnpm turbo`, and set TEST_MONOREPO_TOOLS=DIR/node_modules/.bin',
  ],
  [/\bTEST_NPM_PACKAGES\b/, 'run `.ci/install-npm-packages DIR`, and set TEST_NPM_PACKAGES=DIR'],
  [/\bTEST_NEXT_APP\b/, 'run `.ci/install-next-app DIR`, and set TEST_NEXT_APP=DIR'],
  [/\bTEST_SLURM\b/, 'run `.ci/unpack-slurm DIR`, and set TEST_SLURM=DIR'],
  [/\bTEST_VM_KERNEL\b/, 'run `.ci/unpack-kernel DIR`, and set TEST_VM_KERNEL=DIR'],
  [/\bTEST_DOCKER_BIN\b/, 'run `.ci/unpack-docker trixie DIR`, and set TEST_DOCKER_BIN=DIR/bin'],
];

const GENERAL_REMEDY = 'provide what it names; `.ci/install` lists the packages that CI uses';

/** Appends the remedies to a reason, unless it already gives its own after a semicolon. */
export function withRemedy(reason: string): string {
  if (reason.includes('; ')) return reason;
  const remedies = [
    ...installations(reason),
    ...OTHER_REMEDIES.filter(([name]) => name.test(reason)).map(([, remedy]) => remedy),
  ];
  return [reason, ...(remedies.length > 0 ? remedies : [GENERAL_REMEDY])].join('; ');
}

function* installations(reason: string): Generator<string> {
  const words = new Set(reason.toLowerCase().match(/[\w-]+/g));
  const namedIn = <T>(table: Readonly<Record<string, T>>): [string, T][] =>
    Object.entries(table).filter(([name]) => words.has(name.toLowerCase()));
  for (const [installer, table] of [
    ['apt-get install', DEBIAN_PACKAGES],
    ['micromamba install -c conda-forge', CONDA_PACKAGES],
  ] as const) {
    const packages = new Set(namedIn(table).map(([, name]) => name));
    if (packages.size > 0) yield `run \`${installer} ${[...packages].join(' ')}\``;
  }
  for (const [variable, [program, packages]] of namedIn(VARIABLES))
    yield `run \`micromamba create -p DIR -c conda-forge ${packages}\`, and set ${variable}=DIR/bin/${program}`;
}

function sameNames(names: string): Record<string, string> {
  return Object.fromEntries(names.split(' ').map((name) => [name, name]));
}
