/** Says how a host that lacks `fixed-path` gets it, for the reason of a wait and for `skein doctor`. */

const ON_LINUX =
  'allow user namespaces: on Ubuntu 24.04 with `sysctl kernel.apparmor_restrict_unprivileged_userns=0`, and in Docker or on Kubernetes with unconfined seccomp and AppArmor profiles';
const ELSEWHERE =
  'it needs Linux: on a Mac, run a node in Docker or a virtual machine, or remove the key and do not merge shards';

export function fixedPathRemedy(os: string): string {
  return `${os === 'linux' ? ON_LINUX : ELSEWHERE}; see \`skein help fixed-path\``;
}
