/** The part of picomatch that Skein uses. The package ships without types. */
declare module 'picomatch/posix.js' {
  const picomatch: {
    /** Translates a pattern into the source of a regular expression, without anchors. */
    parse(pattern: string, options: Readonly<Record<string, boolean>>): { output: string };
  };
  export default picomatch;
}
