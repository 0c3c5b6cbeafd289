/** These words only decide the order in which controls are tried. No finding and no safeguard depends on them. */
export const hints = {
  signUp: /sign.?up|regist|create.{0,9}account|\bjoin\b|get.started|users?\/(new|create)/,
  signIn: /(log|sign).?(in|on)\b|sessions?\/new|\bauth/,
  signOut: /(log|sign).?(out|off)/,
  destroy:
    /delete|remove|destroy|trash|danger|\bdel\b|deactivate|disable|revoke|\breset\b|\bclear\b|close.account/,
  create: /\b(new|add|create|write|compose|plus)\b|\+/,
  edit: /\b(edit|update|modify|pencil)\b/,
  dismiss: /\b(close|cancel|dismiss|back|copy|theme|dark|toolbar)\b/,
  marginal: /footer|docs?\b|help|about|terms|privacy|license|changelog|lang|locale/,
  file: /\.(csv|ics|xml|json|txt|md|pdf|zip)(\?|$)|export|download/i,
} as const
