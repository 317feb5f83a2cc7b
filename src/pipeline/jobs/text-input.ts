/** The declaration of the parameter in which tasks get a small input. */
export const TEXT_INPUT = {
  default: 'undefined',
  description: 'The input of the tasks, as JSON',
} as const;
