/** The limits of a notification as it is sent. */

/** The title of a notification, beyond which it is cut. @limit notifications */
export const TITLE_BYTES_MAX = 150;
/** The text of an ntfy notification, beyond which it is cut. @limit notifications */
export const NTFY_TEXT_BYTES_MAX = 4000;
/** The text of a chat notification, beyond which it is cut. @limit notifications */
export const CHAT_TEXT_BYTES_MAX = 1900;
/** The largest reply that is accepted from a mail server. */
export const MAIL_REPLY_BYTES_MAX = 64 * 1024;
/** This keeps the whole body well below the 28 KB that Teams allows. */
export const TEAMS_CARD_BYTES_MAX = 4000;
