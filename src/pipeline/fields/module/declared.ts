/** Reads the words of a module that the record has by the same name, as their declaration says. */
import { moduleWords, type ModuleWords } from '../../../records/module.ts';
import type { AnyShape, TextShape } from '../../../records/shape.ts';
import type { Fields } from '../../text/map-reader.ts';

export function checkWords(fields: Fields): ModuleWords {
  const given = moduleWords.map(([name, { shape }]) => [name, read(fields, name, shape)]);
  return Object.fromEntries(given.filter(([, value]) => value !== undefined));
}

function read(fields: Fields, name: string, shape: AnyShape): unknown {
  switch (shape.kind) {
    case 'text':
      return readText(fields, name, shape);
    case 'flag':
      return fields.flag(name);
    case 'number':
      return shape.whole ? fields.integer(name, shape) : fields.number(name, shape);
    default:
      throw new TypeError(`a word that is a ${shape.kind} needs a reader of its own`);
  }
}

function readText(fields: Fields, name: string, { min, max }: TextShape): string | undefined {
  const node = fields.get(name);
  const text = fields.text(name);
  if (node === undefined || text === undefined) return undefined;
  if (!text.isWellFormed()) return fields.wrong(node, name, 'holds half of a surrogate pair');
  if (text.length >= min && text.length <= max) return text;
  return fields.wrong(node, name, `has ${text.length} characters`, {
    allowed: `${min} to ${max} characters`,
  });
}
