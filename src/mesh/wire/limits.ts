/** The maximum frame size, including the header. */
export const MAX_FRAME_BYTES = 65_536
export const HEADER_BYTES = 12
export const MAX_BODY_BYTES = MAX_FRAME_BYTES - HEADER_BYTES

/** Node names, cluster names, IDs and addresses must be non-empty printable ASCII. */
export const MAX_NAME_LENGTH = 64
export const MAX_CLUSTER_LENGTH = 64
export const MAX_ID_LENGTH = 64
export const MAX_ADDRESS_LENGTH = 255

/** The maximum UTF-8 length of a key, event name or request name. */
export const MAX_KEY_BYTES = 256
/** The maximum UTF-8 length of the explanation in a join rejection. */
export const MAX_DETAIL_BYTES = 255
/** The maximum payload size of an entry, event, request or reply. */
export const MAX_VALUE_BYTES = 32_768

export const MAX_VALUE_TYPE = 65_535
export const MAX_HOPS = 255
export const MAX_TTL = 255

/** Minimum encoded sizes of list items. The decoder uses them to reject impossible counts early. */
export const MIN_MEMBER_ROW_BYTES = 6
export const MIN_DIGEST_ROW_BYTES = 6
export const MIN_PIECE_BYTES = 7
export const MIN_ENTRY_BYTES = 4

/** The number of entries that fit in one frame. Entries are the smallest items, so no list is longer. */
export const MAX_ENTRIES = Math.floor(MAX_BODY_BYTES / MIN_ENTRY_BYTES)
