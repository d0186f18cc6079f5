/** Encodes everything but letters, digits, "-", "_", ".", "~", and the characters in `except`. */
export function uriEncoded(text: string, except = ""): string {
  const encoded = encodeURIComponent(text).replace(/[!'()*]/g, (found) => `%${found.charCodeAt(0).toString(16).toUpperCase()}`);
  return except === "" ? encoded : encoded.replaceAll(encodeURIComponent(except), except);
}
