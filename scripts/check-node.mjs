/** Explains why the demo or the tests cannot start, if this Node.js cannot run TypeScript files. */
if (!process.features.typescript) {
  console.error(
    `This command needs a Node.js that runs TypeScript (22.18, 23.6 or later), and this one (${process.versions.node}) does not.\n` +
      'Run `npm ci`, which installs one if npm has a binary for this system. Otherwise, install Node.js 24.',
  );
  process.exitCode = 1;
}
