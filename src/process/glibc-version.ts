/** Finds the version of the C library that this process has loaded. */

let header: { readonly glibcVersionRuntime?: string } | undefined;

/** Returns a version such as `2.36`, or undefined on a system without glibc. */
export function glibcVersion(): string | undefined {
  if (process.platform === 'linux' && header === undefined) {
    const report = process.report;
    const excludeNetwork: unknown = Reflect.get(report, 'excludeNetwork');
    // A full report looks up the host name of every open socket.
    Object.assign(report, { excludeNetwork: true });
    ({ header } = report.getReport() as { header: object });
    Object.assign(report, { excludeNetwork });
  }
  return header?.glibcVersionRuntime;
}
