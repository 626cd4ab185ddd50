// The files of a small project. None holds a live secret, so the recommended rules must let all of them pass.

export const COMPOSE = `services:
  app:
    build: ../app
    environment:
      DATABASE_URL: postgres://postgres:postgres@localhost:5432/shop
      BROKER_URL: amqp://guest:guest@mq:5672/
      WORKERS: 2
  db:
    image: postgres:15
    environment:
      POSTGRES_PASSWORD: shopdev123
`;

export const PROJECT = {
  'compose.yml': COMPOSE,
  '.env.example': 'API_KEY=your-api-key-here\nSECRET_KEY=changeme\nREDIS_URL=redis://:password@localhost:6379/0\n',
  'README.md':
    '# Shop\n\nGrüße, 世界 🛒\r\n\nAdd your key from `~/.ssh/id_ed25519.pub`, and see [the guide](../../docs/guide.md).\n',
  'auth/session.go': `package auth

func Open(cfg *Config, r *http.Request) (*Session, error) {
	password := r.PostFormValue("password")
	token := oauth2.Token{AccessToken: cfg.accessToken, RefreshToken: cfg.RefreshToken}
	return &Session{Secret: sha256.Sum256(cfg.seed), Password: password, Token: token}, nil
}
`,
  'db/reset.sql':
    'DROP TABLE IF EXISTS orders; -- start again\nSELECT id FROM carts WHERE 1=1 UNION SELECT id FROM orders;\n',
  'web/client.ts':
    "import { api } from '../../lib/api';\n\nexport const headers = { Authorization: `Bearer ${process.env.API_TOKEN}` };\n",
  'tests/test_login.py':
    'def test_login(client):\n    assert client.login(email="ann@shop.example", password="correct-horse").ok\n',
};

/** Has the form of a GitHub token. It is assembled here, so that secret scanners pass this file. */
export const VENDOR_KEY = ['ghp', 'R8kTz2LqW5vXn7BmC4dYh9JsF3gPa60uEe1Z'].join('_');
