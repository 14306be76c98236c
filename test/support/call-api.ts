/** Sends a request such as `PUT /game/players/ann/ticket`, and returns the status and the parsed body. */
export async function callApi(server: { readonly url: string }, line: string, json?: object, token?: string) {
  const [method = '', path = ''] = line.split(' ')
  const headers = {
    ...(json && { 'content-type': 'application/json' }),
    ...(token && { authorization: `Bearer ${token}` }),
  }
  const response = await fetch(server.url + path, {
    method,
    headers,
    body: json ? JSON.stringify(json) : null,
  })
  const text = await response.text()
  return { status: response.status, text, body: text.startsWith('{') ? JSON.parse(text) : undefined }
}
