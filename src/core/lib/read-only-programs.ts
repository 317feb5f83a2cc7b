/** Recognises the commands of `skein exec` that cannot change their item. */

/** No option makes one of these write to a file, unlike `sed -i` or `sort -o`. */
const READ_ONLY =
  /^(?:(?:bz|xz|z)?cat|cmp|cut|diff|du|[efz]?grep|head|jq|ls|stat|tail|wc|(?:b2|ck|md5|sha\d*)sum)$/;

/** @param program The first word. A shell script may do anything, whatever it begins with. */
export function isReadOnlyCommand(program: string, isShell: boolean): boolean {
  return !isShell && READ_ONLY.test(program);
}
