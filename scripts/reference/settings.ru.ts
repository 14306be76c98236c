import { CONSISTENCIES } from '../../src/backend/storage/cassandra/options.ts'
import type { VariableName } from '../../src/backend/config/variables.ts'

interface Russian {
  readonly description: string
  readonly whenUnset?: string
}

/** The Russian descriptions of the variables in `docs/reference/settings.ru.md`. */
export const RUSSIAN: Readonly<Record<VariableName, Russian>> = {
  HOST: { description: 'Адрес, на котором сервер принимает соединения' },
  PORT: { description: 'Порт сервера (0 — любой свободный)' },
  ALLOWED_HOSTS: {
    description:
      'Домены, разрешённые в заголовке Host, через запятую: `game.example,main.default.svc`. На остальные сервер отвечает 421. IP-адреса, имена без точки и хосты из PUBLIC_URL и PLAYER_URL разрешены всегда',
  },
  REGION: {
    description:
      'Имя региона: 1–32 символа `a-z`, `0-9`, `-`. Имя `main` зарезервировано за главным сервером',
    whenUnset: '`main` на главном; обязательно на региональном',
  },
  IS_MAIN: {
    description: 'Является ли сервер главным: `true` или `false`',
    whenUnset: '`true`, если не задан MAIN_SERVER_URL',
  },
  INSTANCE_ID: { description: 'Идентификатор сервера, если в регионе их несколько' },
  GAME_DIR: {
    description:
      'Папка с собранной браузерной игрой, которую сервер отдаёт по адресу `/` без аутентификации. Маршруты страницы, например `/room/ABCD`, возвращают её `index.html`. Консоль остаётся доступной по адресу `/console`',
    whenUnset: 'по адресу `/` открывается консоль',
  },
  MATCH_QUEUES: {
    description:
      'Путь к JSON-файлу с очередями подбора игроков или к папке с `queues.json` и модулями правил (см. docs/build/matchmaking.md). На всех серверах файл должен быть одинаковым',
    whenUnset:
      'подбор игроков выключен; локальный кластер и Compose без публичного файла создают очереди `duel` и `cards`',
  },
  PLACEMENT_POLICY: {
    description:
      'Как выбирать регион, если предпочтительный не указан или недоступен: `first` (первый по имени), `round-robin` (по очереди), `latency` или `geo` (ближайший), `load` (наименее загруженный), `history` (регион последней сессии), `balanced` (учитывает задержку, нагрузку и историю). Локальный кластер по умолчанию использует `balanced`, а Compose — `latency`',
  },
  MAIN_ACCEPTS_SESSIONS: {
    description: 'Размещать ли сессию на главном сервере, если её не принял ни один регион',
  },
  MAIN_SERVER_URL: {
    description: 'Адрес главного сервера',
    whenUnset: 'нет; обязательно на региональном сервере',
  },
  PUBLIC_URL: {
    description: 'Адрес, по которому остальные серверы обращаются к этому',
    whenUnset:
      'HOST, если это конкретный адрес; `http://localhost:PORT`, если главный сервер на этой машине; иначе локальный адрес соединения с главным сервером',
  },
  PLAYER_URL: {
    description:
      'URL сервера для игроков, например `https://eu.game.example`. Клиент начинает сессию напрямую в ближайшем регионе с таким URL',
    whenUnset: 'игроки подключаются через главный сервер',
  },
  REGISTER_INTERVAL_SECONDS: {
    description:
      'Интервал между heartbeat-запросами к главному серверу. После трёх пропусков сервер считается недоступным',
  },
  REGION_CAPACITY: {
    description:
      'Сколько активных сессий этот сервер добавляет к ёмкости региона. Когда регион заполнен, новые сессии размещаются в других регионах',
    whenUnset: 'без ограничения',
  },
  REGION_LOCATION: {
    description:
      'Широта и долгота региона, например `50.1,8.7`. Используются политиками `latency`, `geo` и `balanced`',
    whenUnset: 'неизвестно',
  },
  MESH_ADDRESS: {
    description:
      'Адрес (`хост:порт`) сервера в mesh-сети, без которой не работает подбор игроков. Нужен, если между серверами есть межсетевой экран или NAT',
    whenUnset: 'HOST или первый адрес этой машины и любой свободный порт',
  },
  FAILOVER_AFTER_SECONDS: {
    description:
      'Через сколько секунд недоступности региона его сессии переносятся в другие регионы. При 0 сессия переносится, только когда игрок переподключается или повторяет запрос на старт',
  },
  RELOCATIONS_PER_SECOND: {
    description:
      'Сколько сессий в секунду сервер может переносить из недоступных или выводимых из работы регионов',
  },
  MAX_WEBSOCKETS: {
    description:
      'Максимальное число WebSocket-соединений игроков на этом сервере. Остальные игроки подключаются к другому серверу. На каждое соединение нужен файловый дескриптор и около 60 КБ памяти. Сервер работает на одном ядре, поэтому измерьте его загрузку, прежде чем увеличивать лимит',
  },
  REQUEST_TIMEOUT_SECONDS: {
    description: 'Тайм-аут обработки запроса, включая пересылку. Ход может ждать дольше',
    whenUnset: 'CASSANDRA_TIMEOUT_SECONDS',
  },
  SHUTDOWN_TIMEOUT_SECONDS: {
    description: 'Сколько сервер ждёт завершения текущих запросов и ходов после SIGTERM или Ctrl-C',
  },
  PLAYER_KEY: {
    description:
      'Ключ для проверки токенов игроков (JWT): HS256-секрет вашего сервиса входа (на время ротации — два секрета через запятую) или `https://`-адрес его открытых ключей (JWKS). Включает аутентификацию во всём кластере',
    whenUnset: 'аутентификация выключена',
  },
  MATCH_WEBHOOK_SECRET: {
    description:
      'Секрет для подписи запросов к вашему аллокатору и приёмнику вебхуков: не менее 24 случайных байт в base64, можно с префиксом `whsec_`. На время замены укажите `новый,старый`. Обязателен, если у какой-либо очереди есть аллокатор или вебхук',
  },
  PLAYER_AUDIENCE: {
    description: 'Аудитория (`aud`) токенов игроков; обязательна, если PLAYER_KEY — адрес',
  },
  PLAYER_ISSUER: {
    description: 'Издатель (`iss`) токенов игроков; сравнивается точно. Требует PLAYER_KEY',
    whenUnset: 'любой издатель',
  },
  GUESTS: {
    description:
      'Может ли любой получить токен игрока без учётной записи через `POST /game/guests`. Требует секрета в PLAYER_KEY. Гость может обойти блокировки и штрафные паузы; см. docs/build/sessions.md',
  },
  TRUST_PROXY: {
    description:
      'Число прокси перед сервером, которые дополняют заголовок `X-Forwarded-For`. Лимиты для гостей берут адрес игрока из этого заголовка. Если число занижено, все гости делят лимиты одного адреса. Если завышено, игрок может подделать адрес',
  },
  SCORE_WRITERS: {
    description:
      'Кто может записывать счёт: `players` — каждый игрок свой, `servers` — только игровые серверы и операторы. Для `servers` нужен PLAYER_KEY. Задайте одно значение на всех серверах',
  },
  AUTH: {
    description:
      'Со значением `required` сервер не запускается без PLAYER_KEY. Задайте в продакшене, чтобы опечатка не отключила аутентификацию',
  },
  ACTIVE_SESSION_POLICY: {
    description:
      'Что делать, если у пользователя уже есть активная сессия: `resume` — вернуть её, `reject` — ответить 409, `replace` — завершить её, `allow` — разрешить несколько. Хранится вместе с данными: сервер с другим значением не запустится',
  },
  SESSION_TTL_SECONDS: {
    description:
      'Срок жизни сессии без heartbeat-запросов игрока. При 0 сессии не истекают. Хранится вместе с данными: сервер с другим значением не запустится',
  },
  SESSION_RETENTION_DAYS: {
    description:
      'Сколько дней хранится завершённая сессия; 0 — сессии хранятся бессрочно. Если значения на серверах различаются, действует самый короткий срок',
  },
  LOG_LEVEL: {
    description: 'Минимальный уровень логирования: `debug`, `info`, `warn` или `error`',
  },
  STORAGE: {
    description: 'Где хранятся сессии: `cassandra` или `embedded` (файлы LMDB, для серверов одной машины)',
  },
  STORAGE_WAIT_SECONDS: {
    description:
      'Сколько сервер ждёт при запуске, пока Cassandra начнёт принимать соединения и соберёт кворум. После этого он завершается с ошибкой',
  },
  DATA_DIR: { description: 'Каталог встроенного хранилища, общий для серверов одной машины' },
  CASSANDRA_HOSTS: { description: 'Узлы для подключения, через запятую. Порт по умолчанию — 9042' },
  CASSANDRA_KEYSPACE: { description: 'Keyspace; создаётся вместе с таблицами, если его нет' },
  CASSANDRA_USERNAME: { description: 'Имя пользователя, если Cassandra его требует' },
  CASSANDRA_PASSWORD: { description: 'Пароль для CASSANDRA_USERNAME. Не записывается в логи' },
  CASSANDRA_CONSISTENCY: {
    description: `Согласованность чтения и записи: ${CONSISTENCIES.join(', ')}. Уровни ниже \`LOCAL_QUORUM\` применяются только к поиску сессии по ID. Запись всегда использует как минимум \`LOCAL_QUORUM\`, чтобы подтверждённые сессии не терялись. Сервер не запускается, если уровень недостижим даже при всех работающих узлах: для \`TWO\` и \`THREE\` нужно столько же реплик, а для \`EACH_QUORUM\` — \`NetworkTopologyStrategy\``,
  },
  CASSANDRA_TIMEOUT_SECONDS: { description: 'Тайм-аут одного запроса' },
  CASSANDRA_LOCAL_DC: {
    description: 'Дата-центр, к которому запросы идут в первую очередь',
    whenUnset: 'дата-центр первого ответившего узла',
  },
  CASSANDRA_REPLICATION: {
    description:
      'Репликация создаваемого keyspace: `SimpleStrategy:3`, `NetworkTopologyStrategy:eu=3,us=3,asia=3` или map, как в CQL. Чтобы пережить потерю площадки, нужны три дата-центра: см. docs/operate/multi-site.md',
  },
  CASSANDRA_REGION_TABLE: {
    description:
      'Записывать ли также таблицу `sessions_by_region_and_user` для ваших собственных запросов. Первый сервер сохраняет этот выбор в keyspace, и сервер с другим значением не запускается',
  },
  CASSANDRA_SERIAL_CONSISTENCY: {
    description:
      'Согласованность условных записей: `SERIAL`, или `LOCAL_SERIAL`, если keyspace только в одном дата-центре',
  },
  CASSANDRA_SERIAL_SINGLE_DC: {
    description:
      'Разрешает `LOCAL_SERIAL` при нескольких дата-центрах. Включайте, только если все серверы пишут через один дата-центр, иначе у пользователя могут появиться две активные сессии',
  },
  CASSANDRA_TLS: { description: 'Подключаться ли по TLS с проверкой сертификатов узлов' },
  CASSANDRA_TLS_CA_FILE: {
    description: 'PEM-файл с сертификатами CA, подписавших сертификаты узлов',
    whenUnset: 'центры сертификации, встроенные в Node',
  },
  CASSANDRA_TLS_CERT_FILE: { description: 'PEM-файл с клиентским сертификатом, если Cassandra его требует' },
  CASSANDRA_TLS_KEY_FILE: { description: 'PEM-файл с закрытым ключом клиентского сертификата' },
  CASSANDRA_TLS_SERVER_NAME: {
    description: 'Имя, которому должны соответствовать сертификаты узлов',
    whenUnset: 'хост, к которому подключается сервер',
  },
}
