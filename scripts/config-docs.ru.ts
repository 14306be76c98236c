import { CONSISTENCIES } from '../src/backend/storage/cassandra/options.ts'
import type { VariableName } from '../src/backend/config/variables.ts'

interface Russian {
  readonly description: string
  readonly whenUnset?: string
}

/** The Russian texts for the table of variables in `docs/configuration.ru.md`. */
export const RUSSIAN: Readonly<Record<VariableName, Russian>> = {
  HOST: { description: 'Адрес, на котором сервер принимает соединения' },
  PORT: { description: 'Порт сервера (0 — любой свободный)' },
  ALLOWED_HOSTS: {
    description:
      'Имена с точкой, по которым обращаются к этому серверу, через запятую: `game.example,main.default.svc`; запросы к другим именам отклоняются (421). Адреса, имена без точки и хосты из PUBLIC_URL и PLAYER_URL работают всегда',
  },
  REGION: {
    description:
      'Имя региона этого сервера: 1–32 символа `a-z`, `0-9`, `-`; имя `main` — только для главного',
    whenUnset: '`main` на главном; обязательно на региональном',
  },
  IS_MAIN: {
    description: 'Главный ли это сервер: `true` или `false`',
    whenUnset: '`true`, если не задан MAIN_SERVER_URL, иначе `false`',
  },
  INSTANCE_ID: { description: 'Различает несколько серверов одного региона' },
  MATCH_QUEUES: {
    description:
      'Путь к JSON-файлу с очередями подбора игроков (см. docs/matches.md). На всех серверах файл должен быть одинаковым',
    whenUnset: 'подбор игроков выключен; `npm start` и Compose создают очередь `duel`',
  },
  PLACEMENT_POLICY: {
    description:
      'Куда направить старт, если желаемый регион не указан или недоступен: `first` — первый доступный по имени, `round-robin` — по очереди, `latency` и `geo` — ближайший, `load` — самый свободный, `history` — регион последней сессии, `balanced` — с учётом всего этого',
  },
  MAIN_ACCEPTS_SESSIONS: {
    description: 'Берёт ли главный сервер сессию сам, если её не может взять ни один регион',
  },
  MAIN_SERVER_URL: {
    description: 'Адрес главного сервера',
    whenUnset: 'нет; обязательно на региональном сервере',
  },
  PUBLIC_URL: {
    description: 'Адрес, по которому остальные серверы обращаются к этому',
    whenUnset:
      'адрес из HOST, если он один; иначе `http://localhost:PORT`, если главный на этой же машине; иначе адрес, с которого виден главный',
  },
  PLAYER_URL: {
    description:
      'Адрес, по которому к этому серверу обращаются игроки, например `https://eu.game.example`. Клиент начинает сессию напрямую в ближайшем регионе, у которого есть такой адрес',
    whenUnset: 'игроки попадают в регион только через главный сервер',
  },
  REGISTER_INTERVAL_SECONDS: {
    description: 'Период регистрации (heartbeat); после трёх пропущенных регион считается недоступным',
  },
  REGION_CAPACITY: {
    description:
      'Сколько активных сессий берёт этот сервер. Ёмкости серверов региона складываются; когда место кончилось, главный направляет сессии в другие регионы',
    whenUnset: 'без ограничения',
  },
  REGION_LOCATION: {
    description:
      'Где находится регион: широта и долгота, например `50.1,8.7`. Нужно правилам `latency`, `geo` и `balanced`',
    whenUnset: 'неизвестно',
  },
  MESH_ADDRESS: {
    description:
      'Адрес (`хост:порт`), по которому остальные серверы связываются с этим напрямую, чтобы сразу замечать сбои; нужен, только если между серверами стоит межсетевой экран или NAT',
    whenUnset: 'HOST или первый адрес этой машины и любой свободный порт',
  },
  FAILOVER_AFTER_SECONDS: {
    description:
      'Если все серверы региона недоступны дольше этого времени, его сессии переходят в другие регионы; 0 — только при новом старте игрока',
  },
  MOVES_PER_SECOND: {
    description:
      'Сколько сессий в секунду этот сервер переносит из регионов, которые освобождают или которые отказали',
  },
  REQUEST_TIMEOUT_SECONDS: {
    description: 'Время, за которое даётся ответ на любой запрос, включая пересылку',
    whenUnset: 'CASSANDRA_TIMEOUT_SECONDS',
  },
  SHUTDOWN_TIMEOUT_SECONDS: {
    description: 'Сколько может длиться остановка (SIGTERM, Ctrl-C), пока завершаются начатые запросы',
  },
  PLAYER_KEY: {
    description:
      'Чем проверять токены игроков (JWT): секрет, которым их подписывает ваш сервис входа (HS256; `новый,старый` на время замены), или `https://`-адрес его открытых ключей (JWKS). Защищает весь кластер',
    whenUnset: 'сервер открыт для всех, кто может к нему подключиться',
  },
  REGION_TOKEN: {
    description:
      'Нужен региону с отдельным хранилищем: строка, которую на главном сервере печатает `gamemesh token --region ИМЯ`',
    whenUnset: 'хранилище общее с главным сервером',
  },
  MATCH_WEBHOOK_SECRET: {
    description:
      'Секрет для подписи запросов к вашему аллокатору: не менее 24 случайных байт в base64, можно с префиксом `whsec_`. На время замены укажите `новый,старый`. Обязателен, если у какой-либо очереди есть аллокатор',
  },
  PLAYER_AUDIENCE: {
    description: 'Аудитория (`aud`) токенов игроков; обязательна, если PLAYER_KEY — адрес',
  },
  PLAYER_ISSUER: {
    description: 'Издатель (`iss`) токенов игроков; сравнивается точно. Требует PLAYER_KEY',
    whenUnset: 'любой издатель',
  },
  SCORE_WRITERS: {
    description:
      'Кто может записывать счёт: `players` — каждый игрок свой, `servers` — только игровые серверы и операторы. Для `servers` нужен PLAYER_KEY. Задайте одно значение на всех серверах',
  },
  AUTH: {
    description:
      '`required`: без PLAYER_KEY сервер не запустится. Задайте в продакшене — это защита от опечаток',
  },
  ACTIVE_SESSION_POLICY: {
    description:
      'Старт пользователя с активной сессией: `resume` — вернуть эту сессию, `reject` — отказать (409), `replace` — завершить старую, `allow` — разрешить несколько; хранится вместе с данными; сервер с другими правилами не запустится и напечатает команду, которая их меняет',
  },
  SESSION_TTL_SECONDS: {
    description:
      'Время без heartbeat игрока, после которого сессия истекает; 0 — сессию завершает только выход; хранится вместе с данными; сервер с другими правилами не запустится и напечатает команду, которая их меняет',
  },
  SESSION_RETENTION_DAYS: {
    description:
      'Сколько дней хранится завершённая сессия; 0 — сессии хранятся бессрочно. Если значения на серверах различаются, действует самый короткий срок',
  },
  LOG_LEVEL: {
    description: 'Самые мелкие записи журнала, которые пишутся: `debug`, `info`, `warn` или `error`',
  },
  STORAGE: {
    description: 'Где хранятся сессии: `cassandra` или `embedded` (файлы LMDB, для серверов одной машины)',
  },
  DATA_DIR: { description: 'Папка встроенного хранилища, общая для серверов одной машины' },
  CASSANDRA_HOSTS: { description: 'Узлы для первого соединения, через запятую; порт 9042 можно не писать' },
  CASSANDRA_KEYSPACE: { description: 'Keyspace; создаётся вместе с таблицами, если его нет' },
  CASSANDRA_USERNAME: { description: 'Имя пользователя, если Cassandra его требует' },
  CASSANDRA_PASSWORD: { description: 'Пароль этого пользователя; в журнал не попадает' },
  CASSANDRA_CONSISTENCY: {
    description: `Согласованность чтения и записи: ${CONSISTENCIES.join(', ')}. Уровень слабее \`LOCAL_QUORUM\` действует только на поиск сессии по id; всё остальное идёт с \`LOCAL_QUORUM\` или строже, чтобы подтверждённые сессии не терялись`,
  },
  CASSANDRA_TIMEOUT_SECONDS: { description: 'Сколько может длиться один запрос к базе' },
  CASSANDRA_LOCAL_DC: {
    description: 'Дата-центр, к которому запросы идут в первую очередь',
    whenUnset: 'дата-центр первого ответившего узла',
  },
  CASSANDRA_REPLICATION: {
    description:
      'Репликация создаваемого keyspace: `SimpleStrategy:3`, `NetworkTopologyStrategy:eu=3,us=3,asia=3` или map, как в CQL. Чтобы пережить потерю площадки, нужны три дата-центра: см. docs/multi-region.md',
  },
  CASSANDRA_SERIAL_CONSISTENCY: {
    description:
      'Согласованность условных записей: `SERIAL`, или `LOCAL_SERIAL`, если keyspace только в одном дата-центре',
  },
  CASSANDRA_SERIAL_SINGLE_DC: {
    description:
      '`true` разрешает `LOCAL_SERIAL` при нескольких дата-центрах: вы ручаетесь, что серверы пишут только через один, иначе у пользователей будет по две активные сессии',
  },
  CASSANDRA_TLS: { description: 'Соединяться по TLS; сертификаты узлов проверяются' },
  CASSANDRA_TLS_CA_FILE: {
    description: 'PEM-файл центров, подписавших сертификаты узлов',
    whenUnset: 'центры сертификации, встроенные в Node',
  },
  CASSANDRA_TLS_CERT_FILE: { description: 'PEM-файл сертификата этого сервера, если Cassandra его требует' },
  CASSANDRA_TLS_KEY_FILE: { description: 'PEM-файл ключа этого сертификата' },
  CASSANDRA_TLS_SERVER_NAME: {
    description: 'Имя, которое должно стоять в сертификатах узлов',
    whenUnset: 'узел, с которым идёт соединение',
  },
}
