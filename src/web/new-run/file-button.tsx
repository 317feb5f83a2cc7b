/** A button that opens the browser's file picker. Files can also be dropped on it. */
import { whyNot } from '../api/viewer.ts';
import { Icon, type IconName } from '../ui/icon.tsx';

export function FileButton({
  icon,
  isDirectory = false,
  input,
  onChoose,
  children,
}: {
  icon: IconName;
  isDirectory?: boolean;
  input?: { id?: string; accept?: string; multiple?: boolean; 'aria-describedby'?: string };
  /** Called with at least one file. */
  onChoose: (files: readonly File[]) => void;
  children: string;
}) {
  const refusal = whyNot('runner');
  return (
    <span class="button small file-button">
      <Icon name={icon} />
      {children}
      <input
        {...input}
        type="file"
        aria-label={input?.id === undefined ? children : undefined}
        title={refusal}
        disabled={refusal !== ''}
        ref={(element) => void element?.toggleAttribute('webkitdirectory', isDirectory)}
        onChange={({ currentTarget }) => {
          const files = Array.from(currentTarget.files ?? []);
          // Without the reset, choosing the same file again after editing it would fire no event.
          currentTarget.value = '';
          if (files.length > 0) onChoose(files);
        }}
      />
    </span>
  );
}
