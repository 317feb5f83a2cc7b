/** `skein completion SHELL`: prints the script that completes commands in a shell. */
import { completionScripts } from '../../help/completion-scripts.ts';
import { defineCommand } from '../../command.ts';

export const completionCommand = defineCommand({
  usage: 'completion <shell>',
  choices: Object.keys(completionScripts),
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
  run({ io }, shell) {
    io.stdout.write(completionScripts[shell as keyof typeof completionScripts]);
  },
});
