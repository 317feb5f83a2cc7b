/** Describes the module key `home` in the generated reference. */
export const homeReference: readonly string[] = [
  [
    '```yaml',
    '# own-home.yaml',
    'defaults: { home: temporary }',
    'modules:',
    '  configure: { run: \'echo "color=off" > ~/.toolrc\' }',
    '```',
  ].join('\n'),
  "The module's steps and services share the temporary directory, and the node's `XDG_…_HOME` and `XDG_RUNTIME_DIR` are unset.",
  "`home: temporary` needs no other program, but does not protect the owner's files as the [sandbox](docs/reference/pipeline/environment.md#sandbox) does. Tools that are installed in the owner's home directory may need a variable such as `RUSTUP_HOME`. A container keeps its own home directory.",
  "What such a module installs is its own too. It comes first on `PATH`, and the node's packages stay available behind it:",
  [
    '| Installer | Target |',
    '|---|---|',
    "| pip | A virtual environment in `~/.local`, on top of the node's Python. `python` and `pip` start in it, except on Windows |",
    '| `npm install -g`, pipx, `uv tool` | `~/.local/bin` |',
    '| gem, Bundler | `~/.gem` |',
    "| `go install`, `cargo install`, `yarn global`, pnpm, Composer, `dotnet tool`, Deno, Bun | Their usual directories, such as `~/go/bin`. Of the node's `COMPOSER_HOME`, only the settings, logins and downloads are shared |",
  ].join('\n'),
  "The module's `env` takes precedence, and one that sets `PATH` gets the node's Python and npm unchanged. These still change the node: a Python that is started by its full path, `uv pip install --system`, conda, and `yarn global` after a `cd` out of the module's directories.",
];
