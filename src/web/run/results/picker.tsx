/** A drop-down list of column or module names that looks like a button. */
import { Icon } from '../../ui/icon.tsx';

export function Picker({
  label,
  prefix,
  value,
  options,
  choose,
}: {
  label: string;
  prefix?: string;
  value: string;
  options: readonly string[];
  choose: (value: string) => void;
}) {
  return (
    <span class="button small picker">
      {prefix === undefined ? null : (
        <span class="muted" aria-hidden="true">
          {prefix}
        </span>
      )}
      <code class="clip" aria-hidden="true">
        {value}
      </code>
      <Icon name="down" />
      <select
        aria-label={label}
        value={value}
        onChange={({ currentTarget }) => choose(currentTarget.value)}
      >
        {options.map((option) => (
          <option key={option} value={option}>
            {option}
          </option>
        ))}
      </select>
    </span>
  );
}
