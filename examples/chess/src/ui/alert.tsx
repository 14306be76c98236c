export function Alert({ message }: { message: string | undefined }) {
  if (!message) return null

  return (
    <p className="error" role="alert">
      {message}
    </p>
  )
}
