/** `skein completion SHELL`: prints the script that completes commands in a shell. */
import { Argument } from 'commander';
import { action, type AddCommand } from '../../command.ts';
import { exitCodes, type ExitCode } from '../../exit-codes.ts';
import { completionScripts } from '../../help/completion-scripts.ts';

export const addCompletion: AddCommand = (program, context) => {
  program
    .command('completion')
    .addArgument(new Argument('<shell>').choices(Object.keys(completionScripts)))
    .document({
      summary: 'Print the tab completion script for a shell',
      details: [
        'The script completes commands, options, their values and file names. It stays correct after an upgrade. Open a new shell after installing it.',
      ],
      arguments: { shell: '`bash`, `zsh` or `fish`' },
      examples: [
        ['Enable completion in bash', 'skein completion bash >> ~/.bashrc'],
        ['Enable completion in zsh', 'skein completion zsh >> ~/.zshrc'],
        [
          'Enable completion in fish, after `mkdir -p ~/.config/fish/completions`',
          'skein completion fish > ~/.config/fish/completions/skein.fish',
        ],
      ],
    })
    .action(
      action(context, (shell: keyof typeof completionScripts): ExitCode => {
        context.io.stdout.write(completionScripts[shell]);
        return exitCodes.ok;
      }),
    );
};
