--
-- PostgreSQL database dump
--

\restrict MQcBCKS1bSw3ePd83mrzO6K2p5fjD1SECdZtQFnS2EMCN7t6FkwENLyFKnVbmPm

-- Dumped from database version 15.20 (Debian 15.20-0+deb12u1)
-- Dumped by pg_dump version 15.20 (Debian 15.20-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: gundb; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA gundb;


ALTER SCHEMA gundb OWNER TO postgres;

--
-- Name: tracked; Type: SCHEMA; Schema: -; Owner: postgres
--

CREATE SCHEMA tracked;


ALTER SCHEMA tracked OWNER TO postgres;

--
-- Name: SCHEMA tracked; Type: COMMENT; Schema: -; Owner: postgres
--

COMMENT ON SCHEMA tracked IS 'Histories of tracked tables: a stream for each (gundb.track_table)';


--
-- Name: gundb; Type: EXTENSION; Schema: -; Owner: -
--

CREATE EXTENSION IF NOT EXISTS gundb WITH SCHEMA gundb;


--
-- Name: EXTENSION gundb; Type: COMMENT; Schema: -; Owner: 
--

COMMENT ON EXTENSION gundb IS 'Always locally writable, multi-master, conflict-free event sourcing';


--
-- Name: count_events(jsonb, gundb.event); Type: FUNCTION; Schema: public; Owner: postgres
--

CREATE FUNCTION public.count_events(state jsonb, event gundb.event) RETURNS jsonb
    LANGUAGE sql IMMUTABLE
    AS $$SELECT pg_catalog.jsonb_build_object('n', coalesce((state->>'n')::int, 0) + 1, 'last', event.type)$$;


ALTER FUNCTION public.count_events(state jsonb, event gundb.event) OWNER TO postgres;

SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: definition; Type: TABLE; Schema: gundb; Owner: postgres
--

CREATE TABLE gundb.definition (
)
INHERITS (gundb.event);


ALTER TABLE gundb.definition OWNER TO postgres;

--
-- Name: TABLE definition; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON TABLE gundb.definition IS 'The system stream: streams, event types and sites, as events.';


--
-- Name: COLUMN definition.site; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.site IS 'UUID of the site that appended the event.';


--
-- Name: COLUMN definition.lane; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.lane IS 'Lane that contains the event: a gap-free sequence, written by one transaction at a time.';


--
-- Name: COLUMN definition.seq; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.seq IS 'Position in the lane: 1, 2, 3 ...';


--
-- Name: COLUMN definition.hlc; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.hlc IS 'When the event was appended, by the hybrid logical clock of its site. hlc::timestamptz is the plain time.';


--
-- Name: COLUMN definition.xact; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.xact IS 'First hlc of the event''s transaction. Events with the same site, run and xact were committed together.';


--
-- Name: COLUMN definition.epoch; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.epoch IS 'Number of the epoch that says which events of other sites were known when this one was appended.';


--
-- Name: COLUMN definition.id; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.id IS 'Id that makes retries safe: the one that was given, or a new UUID of version 7.';


--
-- Name: COLUMN definition.chain; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.chain IS 'Hash of the lane up to and including this event.';


--
-- Name: COLUMN definition.salt; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.salt IS 'Random bytes, so that erased content cannot be guessed from its hash.';


--
-- Name: COLUMN definition.type; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.type IS 'Type of the event: what happened.';


--
-- Name: COLUMN definition.key; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.key IS 'What the event is about, such as an order''s number; NULL if nothing in particular.';


--
-- Name: COLUMN definition.data; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.data IS 'Content of the event.';


--
-- Name: COLUMN definition.meta; Type: COMMENT; Schema: gundb; Owner: postgres
--

COMMENT ON COLUMN gundb.definition.meta IS 'Information about the event itself, such as who caused it: a JSON object.';


--
-- Name: audit; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.audit (
)
INHERITS (gundb.event);


ALTER TABLE public.audit OWNER TO postgres;

--
-- Name: TABLE audit; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON TABLE public.audit IS 'gundb stream "audit"';


--
-- Name: COLUMN audit.site; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.site IS 'UUID of the site that appended the event.';


--
-- Name: COLUMN audit.lane; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.lane IS 'Lane that contains the event: a gap-free sequence, written by one transaction at a time.';


--
-- Name: COLUMN audit.seq; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.seq IS 'Position in the lane: 1, 2, 3 ...';


--
-- Name: COLUMN audit.hlc; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.hlc IS 'When the event was appended, by the hybrid logical clock of its site. hlc::timestamptz is the plain time.';


--
-- Name: COLUMN audit.xact; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.xact IS 'First hlc of the event''s transaction. Events with the same site, run and xact were committed together.';


--
-- Name: COLUMN audit.epoch; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.epoch IS 'Number of the epoch that says which events of other sites were known when this one was appended.';


--
-- Name: COLUMN audit.id; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.id IS 'Id that makes retries safe: the one that was given, or a new UUID of version 7.';


--
-- Name: COLUMN audit.chain; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.chain IS 'Hash of the lane up to and including this event.';


--
-- Name: COLUMN audit.salt; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.salt IS 'Random bytes, so that erased content cannot be guessed from its hash.';


--
-- Name: COLUMN audit.type; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.type IS 'Type of the event: what happened.';


--
-- Name: COLUMN audit.key; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.key IS 'What the event is about, such as an order''s number; NULL if nothing in particular.';


--
-- Name: COLUMN audit.data; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.data IS 'Content of the event.';


--
-- Name: COLUMN audit.meta; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.audit.meta IS 'Information about the event itself, such as who caused it: a JSON object.';


--
-- Name: counted; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.counted (
    key text NOT NULL,
    state jsonb DEFAULT public.count_events(NULL::jsonb, NULL::gundb.event)
)
WITH (fillfactor='80');


ALTER TABLE public.counted OWNER TO postgres;

--
-- Name: TABLE counted; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON TABLE public.counted IS 'gundb view of stream "moves"';


--
-- Name: merged; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.merged (
    id integer NOT NULL,
    n gundb.pncounter,
    words gundb.set,
    note gundb.lww
);


ALTER TABLE public.merged OWNER TO postgres;

--
-- Name: moves; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.moves (
)
INHERITS (gundb.event);


ALTER TABLE public.moves OWNER TO postgres;

--
-- Name: TABLE moves; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON TABLE public.moves IS 'gundb stream "moves"';


--
-- Name: COLUMN moves.site; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.site IS 'UUID of the site that appended the event.';


--
-- Name: COLUMN moves.lane; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.lane IS 'Lane that contains the event: a gap-free sequence, written by one transaction at a time.';


--
-- Name: COLUMN moves.seq; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.seq IS 'Position in the lane: 1, 2, 3 ...';


--
-- Name: COLUMN moves.hlc; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.hlc IS 'When the event was appended, by the hybrid logical clock of its site. hlc::timestamptz is the plain time.';


--
-- Name: COLUMN moves.xact; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.xact IS 'First hlc of the event''s transaction. Events with the same site, run and xact were committed together.';


--
-- Name: COLUMN moves.epoch; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.epoch IS 'Number of the epoch that says which events of other sites were known when this one was appended.';


--
-- Name: COLUMN moves.id; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.id IS 'Id that makes retries safe: the one that was given, or a new UUID of version 7.';


--
-- Name: COLUMN moves.chain; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.chain IS 'Hash of the lane up to and including this event.';


--
-- Name: COLUMN moves.salt; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.salt IS 'Random bytes, so that erased content cannot be guessed from its hash.';


--
-- Name: COLUMN moves.type; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.type IS 'Type of the event: what happened.';


--
-- Name: COLUMN moves.key; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.key IS 'What the event is about, such as an order''s number; NULL if nothing in particular.';


--
-- Name: COLUMN moves.data; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.data IS 'Content of the event.';


--
-- Name: COLUMN moves.meta; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON COLUMN public.moves.meta IS 'Information about the event itself, such as who caused it: a JSON object.';


--
-- Name: product; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.product (
    id integer NOT NULL,
    title text NOT NULL,
    price numeric(8,2)
);


ALTER TABLE public.product OWNER TO postgres;

--
-- Name: product_id_seq; Type: SEQUENCE; Schema: public; Owner: postgres
--

CREATE SEQUENCE public.product_id_seq
    AS integer
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


ALTER TABLE public.product_id_seq OWNER TO postgres;

--
-- Name: product_id_seq; Type: SEQUENCE OWNED BY; Schema: public; Owner: postgres
--

ALTER SEQUENCE public.product_id_seq OWNED BY public.product.id;


--
-- Name: stock; Type: TABLE; Schema: public; Owner: postgres
--

CREATE TABLE public.stock (
    key text NOT NULL,
    total numeric,
    events bigint,
    mean numeric,
    "least" timestamp with time zone,
    most date,
    last text,
    first jsonb,
    latest text,
    places text[],
    labels text[],
    sure text[],
    is_on boolean,
    is_off boolean,
    notes jsonb
)
WITH (fillfactor='80');


ALTER TABLE public.stock OWNER TO postgres;

--
-- Name: TABLE stock; Type: COMMENT; Schema: public; Owner: postgres
--

COMMENT ON TABLE public.stock IS 'gundb view of stream "moves"';


--
-- Name: product; Type: TABLE; Schema: tracked; Owner: postgres
--

CREATE TABLE tracked.product (
)
INHERITS (gundb.event);


ALTER TABLE tracked.product OWNER TO postgres;

--
-- Name: TABLE product; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON TABLE tracked.product IS 'gundb stream "product"';


--
-- Name: COLUMN product.site; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.site IS 'UUID of the site that appended the event.';


--
-- Name: COLUMN product.lane; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.lane IS 'Lane that contains the event: a gap-free sequence, written by one transaction at a time.';


--
-- Name: COLUMN product.seq; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.seq IS 'Position in the lane: 1, 2, 3 ...';


--
-- Name: COLUMN product.hlc; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.hlc IS 'When the event was appended, by the hybrid logical clock of its site. hlc::timestamptz is the plain time.';


--
-- Name: COLUMN product.xact; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.xact IS 'First hlc of the event''s transaction. Events with the same site, run and xact were committed together.';


--
-- Name: COLUMN product.epoch; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.epoch IS 'Number of the epoch that says which events of other sites were known when this one was appended.';


--
-- Name: COLUMN product.id; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.id IS 'Id that makes retries safe: the one that was given, or a new UUID of version 7.';


--
-- Name: COLUMN product.chain; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.chain IS 'Hash of the lane up to and including this event.';


--
-- Name: COLUMN product.salt; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.salt IS 'Random bytes, so that erased content cannot be guessed from its hash.';


--
-- Name: COLUMN product.type; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.type IS 'Type of the event: what happened.';


--
-- Name: COLUMN product.key; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.key IS 'What the event is about, such as an order''s number; NULL if nothing in particular.';


--
-- Name: COLUMN product.data; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.data IS 'Content of the event.';


--
-- Name: COLUMN product.meta; Type: COMMENT; Schema: tracked; Owner: postgres
--

COMMENT ON COLUMN tracked.product.meta IS 'Information about the event itself, such as who caused it: a JSON object.';


--
-- Name: definition data; Type: DEFAULT; Schema: gundb; Owner: postgres
--

ALTER TABLE ONLY gundb.definition ALTER COLUMN data SET DEFAULT '{}'::jsonb;


--
-- Name: definition meta; Type: DEFAULT; Schema: gundb; Owner: postgres
--

ALTER TABLE ONLY gundb.definition ALTER COLUMN meta SET DEFAULT '{}'::jsonb;


--
-- Name: audit data; Type: DEFAULT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.audit ALTER COLUMN data SET DEFAULT '{}'::jsonb;


--
-- Name: audit meta; Type: DEFAULT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.audit ALTER COLUMN meta SET DEFAULT '{}'::jsonb;


--
-- Name: moves data; Type: DEFAULT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.moves ALTER COLUMN data SET DEFAULT '{}'::jsonb;


--
-- Name: moves meta; Type: DEFAULT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.moves ALTER COLUMN meta SET DEFAULT '{}'::jsonb;


--
-- Name: product id; Type: DEFAULT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.product ALTER COLUMN id SET DEFAULT nextval('public.product_id_seq'::regclass);


--
-- Name: product data; Type: DEFAULT; Schema: tracked; Owner: postgres
--

ALTER TABLE ONLY tracked.product ALTER COLUMN data SET DEFAULT '{}'::jsonb;


--
-- Name: product meta; Type: DEFAULT; Schema: tracked; Owner: postgres
--

ALTER TABLE ONLY tracked.product ALTER COLUMN meta SET DEFAULT '{}'::jsonb;


--
-- Data for Name: adoption; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.adoption (name, problem, since, tries, made) FROM stdin;
\.


--
-- Data for Name: consumer_option; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.consumer_option (name, reverted) FROM stdin;
\.


--
-- Data for Name: consumer_skipped; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.consumer_skipped (consumer, stream, id) FROM stdin;
\.


--
-- Data for Name: consumer_state; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.consumer_state (name, stream, types, "position", owner, created, moved) FROM stdin;
reader	moves	\N	{"1913a7a4-8ea2-4e9d-8e41-0aa3654dd687": {"64ef4575-f69c-5105-9bc1-996c1d228e93": {"c094228bea8c-0": 60}}}	postgres	2026-12-25 12:32:34.777437+00	2026-12-25 12:32:34.786596+00
\.


--
-- Data for Name: definer; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.definer (site, since) FROM stdin;
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	2026-12-25 12:32:37.223163+00
2170e180-0a33-464c-bdda-8a4720598df6	2026-12-25 12:32:37.223163+00
\.


--
-- Data for Name: definition; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.definition (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta) FROM stdin;
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	1	2026-12-25T12:32:34.584Z-0000	2026-12-25T12:32:34.584Z-0000	0	01a2ad30-5118-7000-a96d-917de457f993	61783b0c9c21df2aa8e30ca0c8c735f2	be68ae0a-feea-5047-3ca3-f82dee51b568	SiteNamed	1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	{"name": "paris", "site": "1913a7a4-8ea2-4e9d-8e41-0aa3654dd687"}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	2	2026-12-25T12:32:34.625Z-0000	2026-12-25T12:32:34.625Z-0000	0	01a2ad30-5141-7000-b389-3a8fc8e639f8	0033d7a814b5faf856ea4c53e3eb05bd	b906f1c3-1d0f-50ac-038b-8e0390a6d815	StreamDeclared	moves	{"name": "moves", "closed": false}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	3	2026-12-25T12:32:34.665Z-0000	2026-12-25T12:32:34.665Z-0000	0	01a2ad30-5169-7000-95d2-c5032f8255d6	f987e5f52da185c3887117ba65d54dd4	44b2a7e8-335e-48e4-ef2f-131e8973c5d2	StreamDeclared	audit	{"name": "audit", "closed": false}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	4	2026-12-25T12:32:34.682Z-0000	2026-12-25T12:32:34.682Z-0000	0	01a2ad30-517a-7000-95c3-3e511d60d53e	a69ed80f039d168c71fd49003a56d7a6	683c92cc-4815-aedf-bada-e38fb0439ad6	EventDefined	moves	{"type": "Checked", "schema": {"required": ["qty"]}, "stream": "moves", "version": 1}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	5	2026-12-25T12:32:34.883Z-0000	2026-12-25T12:32:34.883Z-0000	0	01a2ad30-5243-7000-b4a9-10718d853721	5ea00378337f6e39075c5cbea6d16fa6	1a106778-3a53-249c-02ff-8dae238056cc	StreamDeclared	product	{"name": "product", "closed": false}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	6	2026-12-25T12:32:34.884Z-0000	2026-12-25T12:32:34.883Z-0000	0	01a2ad30-5244-7000-a254-9e26059685e5	34ac5860c11e2940e3fc4392fad688f2	07f5e6d2-11f5-7274-8b8d-1da6e30a853b	TableTracked	product	{"key": ["id"], "origin": "1913a7a4-8ea2-4e9d-8e41-0aa3654dd687", "columns": {"id": "id", "name": "name", "price": "price"}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	7	2026-12-25T12:32:34.905Z-0000	2026-12-25T12:32:34.883Z-0000	0	01a2ad30-5259-7000-83dc-97d8ab1127ba	0c8c53890a74ff524fda32fe1dbd5ab7	6a3fb66f-7737-d280-9af7-e42516f6b39f	KeysClaimed	product/id	{"keys": [1, 2147483647], "origin": "1913a7a4-8ea2-4e9d-8e41-0aa3654dd687"}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	8	2026-12-25T12:32:34.926Z-0000	2026-12-25T12:32:34.926Z-0000	0	01a2ad30-526e-7000-a14b-f606bec84e04	d44d14042c1ceefd3539240429487d88	52cda419-36f4-7466-ccc9-1e74e536d722	TableTracked	product	{"key": ["id"], "origin": "1913a7a4-8ea2-4e9d-8e41-0aa3654dd687", "columns": {"id": "id", "price": "price", "title": "name"}}	{}
2170e180-0a33-464c-bdda-8a4720598df6	747525fc3e81-0	1	2026-12-25T12:32:36.724Z-0000	2026-12-25T12:32:36.724Z-0000	0	01a2ad30-5971-7b4a-a540-0794c31b56cf	afb88b4acf64c5e1ab5f26945de16740	2819b570-ce1d-4f6a-74bc-c94d1b97c59e	SiteNamed	2170e180-0a33-464c-bdda-8a4720598df6	{"name": "boat", "site": "2170e180-0a33-464c-bdda-8a4720598df6"}	{}
\.


--
-- Data for Name: dismissed; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.dismissed (site, run, since) FROM stdin;
\.


--
-- Data for Name: epoch; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.epoch (site, run, number, clock, since) FROM stdin;
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	211742467287692	0	{}	2026-12-25T12:32:34.549Z-0000
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	36434051497894	0	{"1913a7a4-8ea2-4e9d-8e41-0aa3654dd687": {"20fe9d37-b26f-5002-8861-80470dfa32b6": {"c094228bea8c-0": 1}, "5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36": {"c094228bea8c-0": 4}, "64ef4575-f69c-5105-9bc1-996c1d228e93": {"c094228bea8c-0": 74}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"c094228bea8c-0": 8}}}	2026-12-25T12:32:39.549Z-0001
2170e180-0a33-464c-bdda-8a4720598df6	128046497283713	0	{}	\N
2170e180-0a33-464c-bdda-8a4720598df6	128046497283713	1	{"1913a7a4-8ea2-4e9d-8e41-0aa3654dd687": {"20fe9d37-b26f-5002-8861-80470dfa32b6": {"c094228bea8c-0": 1}, "5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36": {"c094228bea8c-0": 4}, "64ef4575-f69c-5105-9bc1-996c1d228e93": {"2122f6b27fa6-0": 1, "c094228bea8c-0": 74}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"c094228bea8c-0": 8}}}	\N
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	36434051497894	1	{"1913a7a4-8ea2-4e9d-8e41-0aa3654dd687": {"20fe9d37-b26f-5002-8861-80470dfa32b6": {"c094228bea8c-0": 1}, "5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36": {"c094228bea8c-0": 4}, "64ef4575-f69c-5105-9bc1-996c1d228e93": {"c094228bea8c-0": 74}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"c094228bea8c-0": 8}}, "2170e180-0a33-464c-bdda-8a4720598df6": {"64ef4575-f69c-5105-9bc1-996c1d228e93": {"747525fc3e81-0": 2}, "6658f1db-a14e-57f0-9b7a-ac1e62b9164f": {"747525fc3e81-0": 1}}}	2026-12-25T12:32:39.549Z-0004
\.


--
-- Data for Name: epoch_block; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.epoch_block (site, run, number, clock, since, later, thinned) FROM stdin;
\.


--
-- Data for Name: inbox; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.inbox (peer, site, run, number, part, is_last, bundle, since) FROM stdin;
\.


--
-- Data for Name: known_links; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.known_links (is_one, known) FROM stdin;
\.


--
-- Data for Name: left_stream; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.left_stream (name, since, declared_by) FROM stdin;
\.


--
-- Data for Name: own_run; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.own_run (site, run, previous, started) FROM stdin;
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	211742467287692	\N	2026-12-25T12:32:34.549Z-0000
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	36434051497894	211742467287692	2026-12-25T12:32:39.549Z-0001
\.


--
-- Data for Name: peer; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.peer (name, url, push, pull, accept, options, paused_since, paused_reason, added) FROM stdin;
tokyo	file:///media/stick	{moves}	{*}	any	{}	\N	\N	2026-12-25 12:32:34.788449+00
hub	postgres://paris@hub.invalid/shop	{*}	{*}	any	{}	2026-12-25 12:32:34.802153+00	recorded	2026-12-25 12:32:34.794668+00
\.


--
-- Data for Name: peer_grant; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.peer_grant (role, push, pull, accept, granted) FROM stdin;
\.


--
-- Data for Name: peering; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.peering (began) FROM stdin;
2026-12-25 12:32:34.788449+00
\.


--
-- Data for Name: refused; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.refused (dot, chain, kind, reason, since, tries, transaction) FROM stdin;
\.


--
-- Data for Name: reverting; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.reverting (stream) FROM stdin;
moves
\.


--
-- Data for Name: span; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.span (site, xact, hlc, stream, events) FROM stdin;
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	2026-12-25T12:32:34.773Z-0000	2026-12-25T12:32:34.774Z-0000	64ef4575-f69c-5105-9bc1-996c1d228e93	1
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	2026-12-25T12:32:34.773Z-0000	2026-12-25T12:32:34.774Z-0000	20fe9d37-b26f-5002-8861-80470dfa32b6	1
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	2026-12-25T12:32:34.883Z-0000	2026-12-25T12:32:34.905Z-0000	6658f1db-a14e-57f0-9b7a-ac1e62b9164f	3
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	2026-12-25T12:32:34.883Z-0000	2026-12-25T12:32:34.905Z-0000	5dfa45fb-3b44-5729-b1f7-90ccc0dd7b36	2
\.


--
-- Data for Name: staged; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.staged (site, run, xact, "greatest", dot, kind, stream, until, accepted, reason, since, tries, document, sqlstate) FROM stdin;
\.


--
-- Data for Name: table_late; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.table_late (relation, key, hlc, dot, reason, sqlstate, since, tries, tried) FROM stdin;
\.


--
-- Data for Name: view_begin; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_begin (view, types) FROM stdin;
\.


--
-- Data for Name: view_definition; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_definition (relation, number, stream, columns, key, types, filter, deletes, strict, initial) FROM stdin;
public.stock	1	moves	{\n    "total": {"fold": "sum", "value": {"Moved": "qty", "Taken": "-qty"}}, "events": {"fold": "count"}, "mean": {"fold": "avg", "value": "qty"},\n    "least": {"fold": "min", "value": "at", "type": "timestamptz"}, "most": {"fold": "max", "value": "day", "type": "date"},\n    "last": {"fold": "lww", "value": "place"}, "first": {"fold": "fww", "value": "document", "type": "jsonb"},\n    "latest": {"fold": "lww", "value": "place", "by": "at"}, "places": {"fold": "mv", "value": "place"},\n    "labels": {"fold": "set", "add": {"Labelled": "label"}, "remove": {"Unlabelled": "label"}},\n    "sure": {"fold": "rw_set", "add": {"Labelled": "label"}, "remove": {"Unlabelled": "label"}},\n    "is_on": {"fold": "flag", "value": {"Switched": "on"}}, "is_off": {"fold": "dw_flag", "value": {"Switched": "on"}},\n    "notes": {"fold": "map", "key": {"Noted": "name"}, "value": {"Noted": "note"}, "remove": {"Erased": "name"}}}	@key	\N	\N	{Gone}	f	\N
public.counted	2	moves	{}	@key	\N	\N	{}	f	{}
\.


--
-- Data for Name: view_late; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_late (view, key, shown, dot, again, reason, sqlstate, since, tries, tried) FROM stdin;
\.


--
-- Data for Name: view_pending; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_pending (view, key, dot, reason, sqlstate, refused, since, tries) FROM stdin;
1	k5	1913a7a4-8ea2-4e9d-8e41-0aa3654dd687/64ef4575-f69c-5105-9bc1-996c1d228e93/c094228bea8c-0/69	column "total", path qty: "no number" is not a number	22P02	f	2026-12-25 12:32:34.752829+00	1
\.


--
-- Data for Name: view_skipped; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_skipped (view, lane, events) FROM stdin;
\.


--
-- Data for Name: view_state; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_state (view, key, state) FROM stdin;
1	\\x02026b30	\\x01010101a2ad3051af00051913a7a48ea24e9d8e410aa3654dd687c094228bea8c0000070001a2ad3051b1000e1913a7a48ea24e9d8e410aa3654dd687c094228bea8c0000380000080e010803333738020805080333373803010414323032362d30332d30325430383a30383a30305a0401050a323032362d30322d313806010001a2ad3051b1000e1913a7a48ea24e9d8e410aa3654dd687c094228bea8c00003800010207706c616365203207010001a2ad3051af00051913a7a48ea24e9d8e410aa3654dd687c094228bea8c000007000107087b226e223a20377d0601010214323032362d30332d30395430383a30353a30305a01a2ad3051b0000a1913a7a48ea24e9d8e410aa3654dd687c094228bea8c00002300010207706c61636520320801030474727565010001a2ad3051b1000e1913a7a48ea24e9d8e410aa3654dd687c094228bea8c00003800010207706c61636520320101a2ad3051b1000e1913a7a48ea24e9d8e410aa3654dd687c094228bea8c000038000900000a000b00000c000d0000
1	\\x02026b36	\\x01010101a2ad3051af000b1913a7a48ea24e9d8e410aa3654dd687c094228bea8c00000d0001a2ad3051b1000d1913a7a48ea24e9d8e410aa3654dd687c094228bea8c0000370000040e010403323034020405040332303403010414323032362d30332d30315430383a30373a30305a0401050a323032362d30322d313506010001a2ad3051b1000d1913a7a48ea24e9d8e410aa3654dd687c094228bea8c00003700010207706c616365203107010001a2ad3051af000b1913a7a48ea24e9d8e410aa3654dd687c094228bea8c00000d000107097b226e223a2031337d0601010214323032362d30332d30365430383a30313a30305a01a2ad3051b000101913a7a48ea24e9d8e410aa3654dd687c094228bea8c00002900010207706c61636520320801030474727565010001a2ad3051b1000d1913a7a48ea24e9d8e410aa3654dd687c094228bea8c00003700010207706c61636520310101a2ad3051b1000d1913a7a48ea24e9d8e410aa3654dd687c094228bea8c000037000900000a000b00000c000d0000
2	\\x02026b36	\\x010101a2ad3051b1000d1913a7a48ea24e9d8e410aa3654dd687c094228bea8c0000370004197b226e223a20342c20226c617374223a20224d6f766564227d
2	\\x02026b31	\\x010101a2ad30647d00032170e1800a33464cbdda8a4720598df6747525fc3e8100000101101a7b226e223a2031362c20226c617374223a20224d6f766564227d
1	\\x02026b35	\\x01010101a2ad3051af00031913a7a48ea24e9d8e410aa3654dd687c094228bea8c0000050001a2ad3051b1000c1913a7a48ea24e9d8e410aa3654dd687c094228bea8c0000360000080e010803333534020805080333353403010414323032362d30332d30315430383a30343a30305a0401050a323032362d30322d313806010001a2ad3051b1000c1913a7a48ea24e9d8e410aa3654dd687c094228bea8c00003600010207706c616365203007010001a2ad3051af00031913a7a48ea24e9d8e410aa3654dd687c094228bea8c000005000107087b226e223a20357d0601010214323032362d30332d30395430383a30363a30305a01a2ad3051b000011913a7a48ea24e9d8e410aa3654dd687c094228bea8c00001a00010207706c61636520320801030474727565010001a2ad3051b1000c1913a7a48ea24e9d8e410aa3654dd687c094228bea8c00003600010207706c61636520300101a2ad3051b1000c1913a7a48ea24e9d8e410aa3654dd687c094228bea8c000036000900000a000b00000c000d0000
2	\\x02036e6577	\\x010101a2ad30647d00042170e1800a33464cbdda8a4720598df6747525fc3e810000020101197b226e223a20312c20226c617374223a20224d6f766564227d
2	\\x02026b30	\\x010101a2ad3051b1000e1913a7a48ea24e9d8e410aa3654dd687c094228bea8c0000380008197b226e223a20382c20226c617374223a20224d6f766564227d
1	\\x02026b31	\\x01010301a2ad30647d00021913a7a48ea24e9d8e410aa3654dd6872122f6b27fa60000010001a2ad30647d00021913a7a48ea24e9d8e410aa3654dd6872122f6b27fa60000010001a2ad3051ae00001913a7a48ea24e9d8e410aa3654dd687c094228bea8c0000010001a2ad3051d600001913a7a48ea24e9d8e410aa3654dd687c094228bea8c00004a0001a2ad30647d00032170e1800a33464cbdda8a4720598df6747525fc3e810000010101a2ad30647d00032170e1800a33464cbdda8a4720598df6747525fc3e810000010100100e010d053439372e350210050d053530312e3503010414323032362d30332d30315430383a30363a30305a0401050a323032362d30322d313806010001a2ad30647d00032170e1800a33464cbdda8a4720598df6747525fc3e8100000101010204626f617407010001a2ad3051ae00001913a7a48ea24e9d8e410aa3654dd687c094228bea8c000001000107087b226e223a20317d0601010214323032362d30332d30395431303a30303a30305a01a2ad30647d00032170e1800a33464cbdda8a4720598df6747525fc3e8100000101010204626f61740801030474727565010001a2ad30647d00032170e1800a33464cbdda8a4720598df6747525fc3e8100000101010204626f61740201a2ad3051b1000f1913a7a48ea24e9d8e410aa3654dd687c094228bea8c0000390001a2ad30647d00032170e1800a33464cbdda8a4720598df6747525fc3e81000001010901020162010001a2ad3051c100021913a7a48ea24e9d8e410aa3654dd687c094228bea8c00003f00000101a2ad3051c100031913a7a48ea24e9d8e410aa3654dd687c094228bea8c000040000a0202016100010001a2ad3051c100031913a7a48ea24e9d8e410aa3654dd687c094228bea8c000040000201620101a2ad3051c100021913a7a48ea24e9d8e410aa3654dd687c094228bea8c00003f00000b00000c000d0000
1	\\x02036e6577	\\x01010101a2ad30647d00042170e1800a33464cbdda8a4720598df6747525fc3e810000020101a2ad30647d00042170e1800a33464cbdda8a4720598df6747525fc3e810000020100010e010101380201050101380300040006010001a2ad30647d00042170e1800a33464cbdda8a4720598df6747525fc3e8100000201010204626f6174070006000801030474727565010001a2ad30647d00042170e1800a33464cbdda8a4720598df6747525fc3e8100000201010204626f61740101a2ad30647d00042170e1800a33464cbdda8a4720598df6747525fc3e81000002010900000a000b00000c000d0000
1	\\x02026b32	\\x01010101a2ad3051af00001913a7a48ea24e9d8e410aa3654dd687c094228bea8c0000020001a2ad3051c100051913a7a48ea24e9d8e410aa3654dd687c094228bea8c00004200000b0e010903343035020b05090334303503010414323032362d30332d30315430383a30393a30305a0401050a323032362d30322d313806010001a2ad3051b100101913a7a48ea24e9d8e410aa3654dd687c094228bea8c00003a00010207706c616365203107010001a2ad3051af00001913a7a48ea24e9d8e410aa3654dd687c094228bea8c000002000107087b226e223a20327d0601010214323032362d30332d30395430383a30343a30305a01a2ad3051b100021913a7a48ea24e9d8e410aa3654dd687c094228bea8c00002c00010207706c61636520320801030474727565010001a2ad3051b100101913a7a48ea24e9d8e410aa3654dd687c094228bea8c00003a00010207706c61636520310101a2ad3051b100101913a7a48ea24e9d8e410aa3654dd687c094228bea8c00003a000900000a000b01030474727565010001a2ad3051c100041913a7a48ea24e9d8e410aa3654dd687c094228bea8c0000410000000c010304747275650101a2ad3051c100041913a7a48ea24e9d8e410aa3654dd687c094228bea8c00004100000d0102016e010001a2ad3051c100051913a7a48ea24e9d8e410aa3654dd687c094228bea8c0000420001070422c3a9220101a2ad3051c100051913a7a48ea24e9d8e410aa3654dd687c094228bea8c00004200
1	\\x02026b33	\\x0101000101a2ad3051c100061913a7a48ea24e9d8e410aa3654dd687c094228bea8c00004300000e01000130020005000130030004000600070006000800000900000a000b00000c000d0000
1	\\x02026b34	\\x01010101a2ad3051af00021913a7a48ea24e9d8e410aa3654dd687c094228bea8c0000040001a2ad3051c100071913a7a48ea24e9d8e410aa3654dd687c094228bea8c00004400000a0e010903343332020a050a0334333303010414323032362d30332d30315430383a30383a30305a0401050a323032362d30322d313806010001a2ad3051b100121913a7a48ea24e9d8e410aa3654dd687c094228bea8c00003c00010207706c616365203007010001a2ad3051af00021913a7a48ea24e9d8e410aa3654dd687c094228bea8c000004000107087b226e223a20347d0601010214323032362d30332d30395430383a30333a30305a01a2ad3051b1000b1913a7a48ea24e9d8e410aa3654dd687c094228bea8c00003500010207706c61636520320801030474727565010001a2ad3051b100121913a7a48ea24e9d8e410aa3654dd687c094228bea8c00003c00010207706c61636520300101a2ad3051b100121913a7a48ea24e9d8e410aa3654dd687c094228bea8c00003c000900000a000b00000c000d0000
2	\\x02026b32	\\x010101a2ad3051c100051913a7a48ea24e9d8e410aa3654dd687c094228bea8c000042000b1a7b226e223a2031312c20226c617374223a20224e6f746564227d
2	\\x02026b33	\\x010101a2ad3051c100061913a7a48ea24e9d8e410aa3654dd687c094228bea8c000043000a197b226e223a2031302c20226c617374223a2022476f6e65227d
2	\\x02026b34	\\x010101a2ad3051c100071913a7a48ea24e9d8e410aa3654dd687c094228bea8c000044000a1c7b226e223a2031302c20226c617374223a2022436865636b6564227d
2	\\x02026b35	\\x010101a2ad3051c100081913a7a48ea24e9d8e410aa3654dd687c094228bea8c0000450009197b226e223a20392c20226c617374223a20224d6f766564227d
\.


--
-- Data for Name: view_suspect; Type: TABLE DATA; Schema: gundb; Owner: postgres
--

COPY gundb.view_suspect (view) FROM stdin;
\.


--
-- Data for Name: audit; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.audit (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta) FROM stdin;
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	1	2026-12-25T12:32:34.773Z-0000	2026-12-25T12:32:34.773Z-0000	0	01a2ad30-51d5-7000-9836-8538a73977c4	717545b620d014709683bca5d0200516	c5453917-d3b7-dbdb-72e4-b33971d93394	Seen	k1	{}	{}
\.


--
-- Data for Name: counted; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.counted (key, state) FROM stdin;
k0	{"n": 8, "last": "Moved"}
k2	{"n": 11, "last": "Noted"}
k3	{"n": 10, "last": "Gone"}
k4	{"n": 10, "last": "Checked"}
k5	{"n": 9, "last": "Moved"}
k6	{"n": 4, "last": "Moved"}
k1	{"n": 16, "last": "Moved"}
new	{"n": 1, "last": "Moved"}
\.


--
-- Data for Name: merged; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.merged (id, n, words, note) FROM stdin;
1	{"pncounter": {"1913a7a4-8ea2-4e9d-8e41-0aa3654dd687/f0fd600000000000": [5, 0]}}	{"set": {"live": [["a", "1913a7a4-8ea2-4e9d-8e41-0aa3654dd687/f0fd600000000000", 1]], "seen": {"1913a7a4-8ea2-4e9d-8e41-0aa3654dd687/f0fd600000000000": [[1, 1]]}}}	{"lww": {"at": "2026-12-25T12:32:34.822Z-0000", "by": "1913a7a4-8ea2-4e9d-8e41-0aa3654dd687/f0fd600000000000", "value": "b"}}
\.


--
-- Data for Name: moves; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.moves (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta) FROM stdin;
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	1	2026-12-25T12:32:34.734Z-0000	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51ae-7000-a4e4-046136b73890	026af905e4921aea4dbe2690d4d99527	1ef4af8f-af30-f20a-1f5e-c0fdb55857c4	Moved	k1	{"at": "2026-03-02T08:01:00Z", "day": "2026-02-11", "qty": 1.5, "place": "place 1", "document": {"n": 1}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	2	2026-12-25T12:32:34.735Z-0000	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7000-a197-c196f181248c	e2392a3c5b7d6e109309f8dfcd8e52ce	f574eabe-230b-c44a-4988-e967911892d0	Moved	k2	{"at": "2026-03-03T08:02:00Z", "day": "2026-02-12", "qty": 3.0, "place": "place 2", "document": {"n": 2}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	3	2026-12-25T12:32:34.735Z-0001	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7001-9e00-c1f1b8af0da2	25ae7d8b1c842edfd6b5997f98ef9b78	826f8475-7f34-b96e-f1ce-260180b20145	Moved	k3	{"at": "2026-03-04T08:03:00Z", "day": "2026-02-13", "qty": 4.5, "place": "place 0", "document": {"n": 3}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	4	2026-12-25T12:32:34.735Z-0002	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7002-9abe-984def8353f4	1ceb377bc353c9f6b844a96504a8d2b4	9a88b195-f046-4c8a-7881-005c8ea04ee2	Moved	k4	{"at": "2026-03-05T08:04:00Z", "day": "2026-02-14", "qty": 6.0, "place": "place 1", "document": {"n": 4}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	5	2026-12-25T12:32:34.735Z-0003	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7003-a4cd-cf2a28769515	be3062b98068557a9e808b4ca10f0209	eb15bdd5-1666-8317-979b-ff839026c924	Moved	k5	{"at": "2026-03-06T08:05:00Z", "day": "2026-02-15", "qty": 7.5, "place": "place 2", "document": {"n": 5}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	6	2026-12-25T12:32:34.735Z-0004	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7004-b8b4-fd73b8363a0f	fd0395006b001f769cdfb07cf1e27afb	68cf773d-83a7-2be4-dfe2-cc418ad81377	Moved	k6	{"at": "2026-03-07T08:06:00Z", "day": "2026-02-16", "qty": 9.0, "place": "place 0", "document": {"n": 6}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	7	2026-12-25T12:32:34.735Z-0005	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7005-b082-0cde1526aac2	05cddaf5948622c5b7706d150a0480d4	21a634a4-f330-8f89-6afa-e5fa9c74232a	Moved	k0	{"at": "2026-03-08T08:07:00Z", "day": "2026-02-17", "qty": 10.5, "place": "place 1", "document": {"n": 7}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	8	2026-12-25T12:32:34.735Z-0006	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7006-9710-16a34d501e99	26f64842885817a15660a1dd0c15487b	a529dd86-4b8e-0540-b217-8cd067d5308f	Moved	k1	{"at": "2026-03-09T08:08:00Z", "day": "2026-02-18", "qty": 12.0, "place": "place 2", "document": {"n": 8}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	9	2026-12-25T12:32:34.735Z-0007	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7007-9e14-463d83c1a18b	ce20864a0cd69e9c478873f61ddafaa5	cb36deef-921c-fff3-3218-942da95f5f1c	Moved	k2	{"at": "2026-03-01T08:09:00Z", "day": "2026-02-10", "qty": 13.5, "place": "place 0", "document": {"n": 9}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	10	2026-12-25T12:32:34.735Z-0008	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7008-82ea-c51dbb4a87d9	e3002e1f04818c258ef912d11b44b4e6	c4781f90-9fce-47fd-6941-95e4f51c0a5d	Moved	k3	{"at": "2026-03-02T08:00:00Z", "day": "2026-02-11", "qty": 15.0, "place": "place 1", "document": {"n": 10}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	11	2026-12-25T12:32:34.735Z-0009	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7009-bc60-daf90f71e0ea	5fc5b726f2692b4b8cffc08634f78db7	08da1468-73db-694b-2a70-0ec0976a0f6d	Moved	k4	{"at": "2026-03-03T08:01:00Z", "day": "2026-02-12", "qty": 16.5, "place": "place 2", "document": {"n": 11}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	12	2026-12-25T12:32:34.735Z-000a	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-700a-a860-68ac778f42ae	d6c1d371d8e9c5ee24e7c913335ac2a1	6f020ad2-6f7e-bfb0-114c-4545a0622a86	Moved	k5	{"at": "2026-03-04T08:02:00Z", "day": "2026-02-13", "qty": 18.0, "place": "place 0", "document": {"n": 12}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	13	2026-12-25T12:32:34.735Z-000b	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-700b-921b-c4de28ba3cb6	49c3ba78105d2672f3ee03444c22b54c	61afb798-c280-89d6-7229-547558c905b8	Moved	k6	{"at": "2026-03-05T08:03:00Z", "day": "2026-02-14", "qty": 19.5, "place": "place 1", "document": {"n": 13}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	14	2026-12-25T12:32:34.735Z-000c	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-700c-a6db-da7870373e52	37276904900f2a1a08038b99e2373316	f4f1d844-4c38-4058-6c84-c8a2af9e849c	Moved	k0	{"at": "2026-03-06T08:04:00Z", "day": "2026-02-15", "qty": 21.0, "place": "place 2", "document": {"n": 14}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	15	2026-12-25T12:32:34.735Z-000d	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-700d-91a4-3cb75b5b2c0c	5bf0ab9991b08157a75c43b676a6a0e6	2bff91a7-b3a9-c8a5-2bf3-4534ed0eceef	Moved	k1	{"at": "2026-03-07T08:05:00Z", "day": "2026-02-16", "qty": 22.5, "place": "place 0", "document": {"n": 15}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	16	2026-12-25T12:32:34.735Z-000e	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-700e-bd66-4b895d73c6ef	a7e17752dc1a25a237df568f84760ca1	7636619b-9b91-e221-b4a4-2480db706e25	Moved	k2	{"at": "2026-03-08T08:06:00Z", "day": "2026-02-17", "qty": 24.0, "place": "place 1", "document": {"n": 16}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	17	2026-12-25T12:32:34.735Z-000f	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-700f-821e-5fc4dbc184cb	bf099117e10640ff71fb44c0df720e3c	9ebb86f6-58e7-7e5d-9d0e-980e406d6c96	Moved	k3	{"at": "2026-03-09T08:07:00Z", "day": "2026-02-18", "qty": 25.5, "place": "place 2", "document": {"n": 17}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	18	2026-12-25T12:32:34.735Z-0010	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7010-b7a3-e8a1b1492d46	fd2820f3902066e61f063ec00e8681d0	c9706fb8-8653-a281-7caa-cc3b7b8445ea	Moved	k4	{"at": "2026-03-01T08:08:00Z", "day": "2026-02-10", "qty": 27.0, "place": "place 0", "document": {"n": 18}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	19	2026-12-25T12:32:34.735Z-0011	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7011-baaf-fabee39eeed0	bb2fd41af859cb66fa75a0d5acdf19a2	72018a52-a7ab-2708-b9d6-97a3d67a1a8e	Moved	k5	{"at": "2026-03-02T08:09:00Z", "day": "2026-02-11", "qty": 28.5, "place": "place 1", "document": {"n": 19}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	20	2026-12-25T12:32:34.735Z-0012	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7012-a96f-ed650f336247	0ccee751ed4f53583bb263e2ba8daa17	cae17ad2-5667-061a-02e3-b29897b2c14e	Moved	k6	{"at": "2026-03-03T08:00:00Z", "day": "2026-02-12", "qty": 30.0, "place": "place 2", "document": {"n": 20}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	21	2026-12-25T12:32:34.735Z-0013	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7013-9876-870eb4ccedfe	917f25f8ae3578f58dc35abe7bf285f4	077fa0f5-a6b0-cec5-03be-972a9dd2384c	Moved	k0	{"at": "2026-03-04T08:01:00Z", "day": "2026-02-13", "qty": 31.5, "place": "place 0", "document": {"n": 21}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	22	2026-12-25T12:32:34.735Z-0014	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7014-a4b7-2c1b6d707eab	c0afb6ae2abfb5c307f6d4f4e4762f8c	0d313b1f-b0f0-ffea-2332-3ae2193c7322	Moved	k1	{"at": "2026-03-05T08:02:00Z", "day": "2026-02-14", "qty": 33.0, "place": "place 1", "document": {"n": 22}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	23	2026-12-25T12:32:34.735Z-0015	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7015-a001-00cfe36a9c19	ad35baa18eeb1d556160adf39b9ec20c	033ece52-4e02-222a-c06a-d1bf547a261d	Moved	k2	{"at": "2026-03-06T08:03:00Z", "day": "2026-02-15", "qty": 34.5, "place": "place 2", "document": {"n": 23}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	24	2026-12-25T12:32:34.735Z-0016	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51af-7016-8595-eab7a8769dc8	8310619a11785c8597aaae524e14668c	9c7e8196-cea2-9214-cf09-902cd6a798cb	Moved	k3	{"at": "2026-03-07T08:04:00Z", "day": "2026-02-16", "qty": 36.0, "place": "place 0", "document": {"n": 24}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	25	2026-12-25T12:32:34.736Z-0000	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-7000-9ae1-3a13ebfdd94c	449287898956af28bb370eb7210e5598	9825c4c5-a01b-6c2f-c2cc-21faae7d7ea5	Moved	k4	{"at": "2026-03-08T08:05:00Z", "day": "2026-02-17", "qty": 37.5, "place": "place 1", "document": {"n": 25}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	26	2026-12-25T12:32:34.736Z-0001	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-7001-b13a-be8c0fc10ab7	4e559385a0aa75dea92425a5a4fccb45	32406fc3-c26e-3036-f0c0-36d5a58a5116	Moved	k5	{"at": "2026-03-09T08:06:00Z", "day": "2026-02-18", "qty": 39.0, "place": "place 2", "document": {"n": 26}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	27	2026-12-25T12:32:34.736Z-0002	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-7002-af26-7c863d9fc564	449a06b7376f59c5a992543b6503cf2a	ba165acb-8696-f18f-2bb1-0f55150c7488	Moved	k6	{"at": "2026-03-01T08:07:00Z", "day": "2026-02-10", "qty": 40.5, "place": "place 0", "document": {"n": 27}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	28	2026-12-25T12:32:34.736Z-0003	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-7003-85c3-e38403cb716d	ddccb95144b008fa3d4a662c7b66ab60	9670b204-e785-615f-a67f-2dd8651cef71	Moved	k0	{"at": "2026-03-02T08:08:00Z", "day": "2026-02-11", "qty": 42.0, "place": "place 1", "document": {"n": 28}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	29	2026-12-25T12:32:34.736Z-0004	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-7004-b8f9-7bb677afa0a5	16d3152ea2ad3e8f20c45cec5f73773f	e78bb53a-009f-2457-dba1-3f34c691c194	Moved	k1	{"at": "2026-03-03T08:09:00Z", "day": "2026-02-12", "qty": 43.5, "place": "place 2", "document": {"n": 29}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	30	2026-12-25T12:32:34.736Z-0005	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-7005-9850-3cf40612595a	52f02932e310aac970581eaead4d0570	a10c0676-0627-4e8c-b44f-378bd926eb5c	Moved	k2	{"at": "2026-03-04T08:00:00Z", "day": "2026-02-13", "qty": 45.0, "place": "place 0", "document": {"n": 30}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	31	2026-12-25T12:32:34.736Z-0006	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-7006-b29b-34ca54da740b	cdb22e79a7d28be702578b0363c10019	4ab6f595-e59a-3600-c0d5-4afdc18e1c55	Moved	k3	{"at": "2026-03-05T08:01:00Z", "day": "2026-02-14", "qty": 46.5, "place": "place 1", "document": {"n": 31}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	32	2026-12-25T12:32:34.736Z-0007	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-7007-b15f-93156a7f9ef1	cebd8e4cd2e77e17739c67e55b0b81a6	4808efad-fb3a-702d-4adb-5288f140a156	Moved	k4	{"at": "2026-03-06T08:02:00Z", "day": "2026-02-15", "qty": 48.0, "place": "place 2", "document": {"n": 32}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	33	2026-12-25T12:32:34.736Z-0008	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-7008-b0e2-79e74b7db7d8	0c7cf585d55792e491cf6d692f47e7bf	68361dbd-a897-cd40-40d7-7280161ee111	Moved	k5	{"at": "2026-03-07T08:03:00Z", "day": "2026-02-16", "qty": 49.5, "place": "place 0", "document": {"n": 33}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	34	2026-12-25T12:32:34.736Z-0009	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-7009-ae2f-974261cba5b2	22ac7e4f8e4c07048b9f4869380f342a	6fd4965c-d956-56e6-6201-c0e305ad23e6	Moved	k6	{"at": "2026-03-08T08:04:00Z", "day": "2026-02-17", "qty": 51.0, "place": "place 1", "document": {"n": 34}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	35	2026-12-25T12:32:34.736Z-000a	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-700a-ac04-0d9972737a6d	9cc5406ba834fa628196d59cefa8c682	fc1f658a-1046-9378-d71d-c61c768c4ab1	Moved	k0	{"at": "2026-03-09T08:05:00Z", "day": "2026-02-18", "qty": 52.5, "place": "place 2", "document": {"n": 35}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	36	2026-12-25T12:32:34.736Z-000b	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-700b-bec5-e76eb21b6102	59a268db262b71938508bff217cab607	8a2bc26b-33e5-5f2a-352c-d1f1df985609	Moved	k1	{"at": "2026-03-01T08:06:00Z", "day": "2026-02-10", "qty": 54.0, "place": "place 0", "document": {"n": 36}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	37	2026-12-25T12:32:34.736Z-000c	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-700c-9ac0-92117306f12b	d2cf421cf6f5e0fea907722bb34f930b	2ff6a265-7e66-fe1a-92b6-8de14a3a23c2	Moved	k2	{"at": "2026-03-02T08:07:00Z", "day": "2026-02-11", "qty": 55.5, "place": "place 1", "document": {"n": 37}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	38	2026-12-25T12:32:34.736Z-000d	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-700d-920b-f920dc776434	05418dd78a94451a9f3a8b6375e1d150	65a1128a-3b93-4898-501e-845ee5ecb868	Moved	k3	{"at": "2026-03-03T08:08:00Z", "day": "2026-02-12", "qty": 57.0, "place": "place 2", "document": {"n": 38}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	39	2026-12-25T12:32:34.736Z-000e	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-700e-9e7f-a69c0a0c48c2	a3409771653a2a4a55490eb1cf270aee	29ed7f71-9b53-13cd-a69f-b8baeffd43a7	Moved	k4	{"at": "2026-03-04T08:09:00Z", "day": "2026-02-13", "qty": 58.5, "place": "place 0", "document": {"n": 39}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	40	2026-12-25T12:32:34.736Z-000f	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-700f-932e-9134a1810de4	c64d7cdd3377895aeb251a76e01a41ae	ee0a191b-af9b-9d87-d85f-80ba76dc0513	Moved	k5	{"at": "2026-03-05T08:00:00Z", "day": "2026-02-14", "qty": 60.0, "place": "place 1", "document": {"n": 40}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	41	2026-12-25T12:32:34.736Z-0010	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b0-7010-bf6f-4ffaadf12837	2f784e16e3988af3d294c22ceb6a0259	c1b7f116-2f42-16f2-2786-74b8ebf87f2e	Moved	k6	{"at": "2026-03-06T08:01:00Z", "day": "2026-02-15", "qty": 61.5, "place": "place 2", "document": {"n": 41}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	42	2026-12-25T12:32:34.737Z-0000	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-7000-80f0-7a693edf566b	6a71eeb847028ed8ebdb8793278a566f	54b76af2-dbce-076e-7523-3ca2e8a416db	Moved	k0	{"at": "2026-03-07T08:02:00Z", "day": "2026-02-16", "qty": 63.0, "place": "place 0", "document": {"n": 42}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	43	2026-12-25T12:32:34.737Z-0001	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-7001-879b-f0d5e9ddf9a3	1a2a205b0ec7434b9a4fe79c46c50eca	94837cb6-803a-863c-eabf-b74a0eb07cf6	Moved	k1	{"at": "2026-03-08T08:03:00Z", "day": "2026-02-17", "qty": 64.5, "place": "place 1", "document": {"n": 43}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	44	2026-12-25T12:32:34.737Z-0002	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-7002-943a-b40f7819e7b1	d567e944f334b97f3f6bf70f0a8e68c6	8dcdfd3d-da9a-d68e-c647-1c8f21d19294	Moved	k2	{"at": "2026-03-09T08:04:00Z", "day": "2026-02-18", "qty": 66.0, "place": "place 2", "document": {"n": 44}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	45	2026-12-25T12:32:34.737Z-0003	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-7003-9777-a6c4ccd98344	e45dadb289eb656c70ed6f29be001103	96d13d8e-16d7-2b02-5c52-5b8807fdd026	Moved	k3	{"at": "2026-03-01T08:05:00Z", "day": "2026-02-10", "qty": 67.5, "place": "place 0", "document": {"n": 45}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	46	2026-12-25T12:32:34.737Z-0004	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-7004-96b0-fc51ecae5d93	cdacb84be352a715f4057f7e26d65792	0b49d095-3bb0-45d3-f516-4761c7f175ef	Moved	k4	{"at": "2026-03-02T08:06:00Z", "day": "2026-02-11", "qty": 69.0, "place": "place 1", "document": {"n": 46}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	47	2026-12-25T12:32:34.737Z-0005	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-7005-87f9-ae6accb9fc18	5846203bdf1700a1d39ad40ae14cef8f	82d4034a-47ca-68be-6deb-a0ae2493e633	Moved	k5	{"at": "2026-03-03T08:07:00Z", "day": "2026-02-12", "qty": 70.5, "place": "place 2", "document": {"n": 47}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	48	2026-12-25T12:32:34.737Z-0006	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-7006-9185-ce03977c2460	be96f3ac36e2160fdc18eabc56ac705e	4f1d2502-5b3b-7182-4910-5d9ba4e9cf92	Moved	k6	{"at": "2026-03-04T08:08:00Z", "day": "2026-02-13", "qty": 72.0, "place": "place 0", "document": {"n": 48}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	49	2026-12-25T12:32:34.737Z-0007	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-7007-9152-e1be3ba3242a	6475eb2aacf8629ec50ed9c478a9aec5	dfeb056c-68fc-395d-eff2-007271880ec5	Moved	k0	{"at": "2026-03-05T08:09:00Z", "day": "2026-02-14", "qty": 73.5, "place": "place 1", "document": {"n": 49}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	50	2026-12-25T12:32:34.737Z-0008	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-7008-9c4c-bd6d8c29e0da	54b89bc405a43bd19b18dcdacf449274	7431aa7e-0d7e-c933-10a6-aab3568a0738	Moved	k1	{"at": "2026-03-06T08:00:00Z", "day": "2026-02-15", "qty": 75.0, "place": "place 2", "document": {"n": 50}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	51	2026-12-25T12:32:34.737Z-0009	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-7009-9b40-f336461f369e	c626526c7feac63858eb3f353c3ad6e7	fc80489e-ca1d-a388-b281-f33bfbc070c9	Moved	k2	{"at": "2026-03-07T08:01:00Z", "day": "2026-02-16", "qty": 76.5, "place": "place 0", "document": {"n": 51}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	52	2026-12-25T12:32:34.737Z-000a	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-700a-855d-cd0be903956f	6454e0e4c447f4d521afadbfbdbccd18	9ab52fb5-7d0d-d1e7-5199-aafdac9e52b0	Moved	k3	{"at": "2026-03-08T08:02:00Z", "day": "2026-02-17", "qty": 78.0, "place": "place 1", "document": {"n": 52}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	53	2026-12-25T12:32:34.737Z-000b	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-700b-8d46-5dcb4c51c52c	52866218d701dfa36ebdcd3b17fa8312	0179a278-76cd-acce-6da0-5dc4e8c9e570	Moved	k4	{"at": "2026-03-09T08:03:00Z", "day": "2026-02-18", "qty": 79.5, "place": "place 2", "document": {"n": 53}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	54	2026-12-25T12:32:34.737Z-000c	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-700c-9214-945ff635b82e	69cc6f7f9aa4f920cb8ccc40a268693d	6e35a3bb-a0ff-0ba5-f74d-2d2f3eea41ad	Moved	k5	{"at": "2026-03-01T08:04:00Z", "day": "2026-02-10", "qty": 81.0, "place": "place 0", "document": {"n": 54}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	55	2026-12-25T12:32:34.737Z-000d	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-700d-b85d-0dfc2ebf9ab5	ff690cae35732aa93d029c080fb5f32e	b5b48c6f-a9dc-6da2-b2f3-2319c9a5947a	Moved	k6	{"at": "2026-03-02T08:05:00Z", "day": "2026-02-11", "qty": 82.5, "place": "place 1", "document": {"n": 55}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	56	2026-12-25T12:32:34.737Z-000e	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-700e-9cbd-692cfd3e0a77	d88c16448ee3e775069c0dd5ff13c822	21db5e3d-aa0a-c238-dfa9-e510a49b723b	Moved	k0	{"at": "2026-03-03T08:06:00Z", "day": "2026-02-12", "qty": 84.0, "place": "place 2", "document": {"n": 56}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	57	2026-12-25T12:32:34.737Z-000f	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-700f-a21e-b59ce87a0619	7e8d78312f0ac65d9e023f231ce9be9b	dc89f6b9-b4fe-d363-f244-f3b85bf9ab0c	Moved	k1	{"at": "2026-03-04T08:07:00Z", "day": "2026-02-13", "qty": 85.5, "place": "place 0", "document": {"n": 57}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	58	2026-12-25T12:32:34.737Z-0010	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-7010-a12d-07fdc51b2e79	bc43f00e748d6425ba2f2ec237b14ef2	351b471b-d35b-7489-8083-8260a58786c5	Moved	k2	{"at": "2026-03-05T08:08:00Z", "day": "2026-02-14", "qty": 87.0, "place": "place 1", "document": {"n": 58}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	59	2026-12-25T12:32:34.737Z-0011	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-7011-98ef-f3ad1e79128f	e82615a2e544f1957bc12900f4894219	0139447d-c2e4-7730-2b40-75baaca0a1e0	Moved	k3	{"at": "2026-03-06T08:09:00Z", "day": "2026-02-15", "qty": 88.5, "place": "place 2", "document": {"n": 59}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	60	2026-12-25T12:32:34.737Z-0012	2026-12-25T12:32:34.734Z-0000	0	01a2ad30-51b1-7012-9764-de8ae7bfd5e0	a0a17199a03146811fdd722216cfa398	d5915e69-e80e-fa91-2842-9e24262ca1b8	Moved	k4	{"at": "2026-03-07T08:00:00Z", "day": "2026-02-16", "qty": 90.0, "place": "place 0", "document": {"n": 60}}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	61	2026-12-25T12:32:34.753Z-0000	2026-12-25T12:32:34.753Z-0000	0	01a2ad30-51c1-7000-b87f-215b133c3ba4	1dd42793e9d654c5405bda470b271859	7308606a-321f-dbe9-11ca-c36d21e2a727	Taken	k1	{"qty": 2}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	62	2026-12-25T12:32:34.753Z-0001	2026-12-25T12:32:34.753Z-0000	0	01a2ad30-51c1-7001-97d8-6300630c8476	d77dc80f67a24dac3cd57287ea7e9ea2	7f68096c-4fa6-3125-97f0-f4e2ab94b45d	Labelled	k1	{"label": "a"}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	63	2026-12-25T12:32:34.753Z-0002	2026-12-25T12:32:34.753Z-0000	0	01a2ad30-51c1-7002-b59e-ea353000fbb8	f962372ea28a33d7d404f790cfa61b4d	4bec0749-1787-66ce-9c02-8fb0a8066f8f	Labelled	k1	{"label": "b"}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	64	2026-12-25T12:32:34.753Z-0003	2026-12-25T12:32:34.753Z-0000	0	01a2ad30-51c1-7003-b85b-08dfb3cb8290	a5e1fe43cf7774d65c8501bb0aedcb25	3d9a3884-190f-046d-5c64-04e5b447a028	Unlabelled	k1	{"label": "a"}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	65	2026-12-25T12:32:34.753Z-0004	2026-12-25T12:32:34.753Z-0000	0	01a2ad30-51c1-7004-a99f-436ef71bad18	105570bbb6d1f9ad8344702c65cd5285	9e9f907c-b028-3d57-08e9-5e76429bff2c	Switched	k2	{"on": true}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	66	2026-12-25T12:32:34.753Z-0005	2026-12-25T12:32:34.753Z-0000	0	01a2ad30-51c1-7005-a502-0204f80a4333	f69aacf63df71bdd157668e73c741179	58a22e2a-8bd5-3f67-64f5-78fd020bb12b	Noted	k2	{"name": "n", "note": "é"}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	67	2026-12-25T12:32:34.753Z-0006	2026-12-25T12:32:34.753Z-0000	0	01a2ad30-51c1-7006-90ee-629d6819911a	ef947229b11e07a22d67d38d459f3069	4b7c3ddb-2c9c-232a-280c-50ba44b57950	Gone	k3	{}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	68	2026-12-25T12:32:34.753Z-0007	2026-12-25T12:32:34.753Z-0000	0	01a2ad30-51c1-7007-ac59-337fe9e17f78	09a31f65ccc268922c14602bd6aefe23	75f27a19-967c-756f-0755-490555b408fa	Checked	k4	{"qty": 1}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	69	2026-12-25T12:32:34.753Z-0008	2026-12-25T12:32:34.753Z-0000	0	01a2ad30-51c1-7008-b067-21fa66af6587	8b80cf68c12d82de4dd1f395e8b79af0	a17b5984-93c5-2375-fa2d-3aa6e6b87638	Moved	k5	{"qty": "no number"}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	70	2026-12-25T12:32:34.762Z-0000	2026-12-25T12:32:34.762Z-0000	0	375eb895-da52-5881-8093-5832dfa9caae	832974cc72f5807d7e187088cb07a043	3ee5336b-6e71-72b5-234b-638529ebdcee	gundb.Reverted	k6	{}	{"reverts": ["01a2ad30-51af-7004-b8b4-fd73b8363a0f"]}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	71	2026-12-25T12:32:34.762Z-0001	2026-12-25T12:32:34.762Z-0000	0	7fd497cd-446d-51a5-adb9-b696d8104d16	566131d918408f379a643f324a44387d	44333272-3f2e-7b14-894c-0d0223b1e92d	gundb.Reverted	k6	{}	{"reverts": ["01a2ad30-51af-7012-a96f-ed650f336247"]}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	72	2026-12-25T12:32:34.762Z-0002	2026-12-25T12:32:34.762Z-0000	0	d30a3bdf-779f-5432-a9ef-2d69b2c63ab0	49b769fdaa7cfc007e209d702fda05b0	78e09d96-1acf-c54e-b561-0be17d71467b	gundb.Reverted	k6	{}	{"reverts": ["01a2ad30-51b0-7009-ae2f-974261cba5b2"]}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	73	2026-12-25T12:32:34.762Z-0003	2026-12-25T12:32:34.762Z-0000	0	d406b152-f634-53cc-8659-ca094077ae5e	3cf844579ca1ca95ef37cef8fa37719d	f10caaaf-69eb-6378-7848-6b37aea1dd34	gundb.Reverted	k6	{}	{"reverts": ["01a2ad30-51b1-7006-9185-ce03977c2460"]}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	74	2026-12-25T12:32:34.774Z-0000	2026-12-25T12:32:34.773Z-0000	0	01a2ad30-51d6-7000-a491-70dfab6a0847	c63e9e69509e1f3b2c123ecce2c59416	e56870b2-849a-6cc2-8b8b-369f4681e3b2	Moved	k1	{"qty": 1}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	2122f6b27fa6-0	1	2026-12-25T12:32:39.549Z-0002	2026-12-25T12:32:39.549Z-0002	0	01a2ad30-647d-7002-bb48-ddd39785fe84	88f7b532e5d4d28a41541c5cbeda0405	f1687ae9-be8b-29b3-61ec-6c6a5570ed40	Moved	k1	{"qty": 100}	{}
2170e180-0a33-464c-bdda-8a4720598df6	747525fc3e81-0	1	2026-12-25T12:32:39.549Z-0003	2026-12-25T12:32:39.549Z-0003	1	01a2ad30-5ab1-7c8d-b499-0975a2f80f78	4fb77611fd95dc6a212642d794fa37fd	1cd0be61-3dc5-0438-969f-606c6bb8e45b	Moved	k1	{"at": "2026-03-09T10:00:00Z", "qty": 7, "place": "boat"}	{}
2170e180-0a33-464c-bdda-8a4720598df6	747525fc3e81-0	2	2026-12-25T12:32:39.549Z-0004	2026-12-25T12:32:39.549Z-0004	1	01a2ad30-5adb-7c05-a99d-4fdea2c58944	81a5fef9ef1c16820dee7e4e568f5503	6e2cd13b-475a-3c46-7f27-78ccf3e7b24c	Moved	new	{"qty": 8, "place": "boat"}	{}
\.


--
-- Data for Name: product; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.product (id, title, price) FROM stdin;
1	Lamp	35.00
\.


--
-- Data for Name: stock; Type: TABLE DATA; Schema: public; Owner: postgres
--

COPY public.stock (key, total, events, mean, "least", most, last, first, latest, places, labels, sure, is_on, is_off, notes) FROM stdin;
k0	378	8	47.25	2026-03-02 08:08:00+00	2026-02-18	place 2	{"n": 7}	place 2	{"place 2"}	{}	{}	f	f	{}
k5	354	8	44.25	2026-03-01 08:04:00+00	2026-02-18	place 0	{"n": 5}	place 2	{"place 0"}	{}	{}	f	f	{}
k2	405	11	45	2026-03-01 08:09:00+00	2026-02-18	place 1	{"n": 2}	place 2	{"place 1"}	{}	{}	t	t	{"n": "é"}
k4	432	10	43.3	2026-03-01 08:08:00+00	2026-02-18	place 0	{"n": 4}	place 2	{"place 0"}	{}	{}	f	f	{}
k6	204	4	51	2026-03-01 08:07:00+00	2026-02-15	place 1	{"n": 13}	place 2	{"place 1"}	{}	{}	f	f	{}
k1	497.5	16	38.5769230769230769	2026-03-01 08:06:00+00	2026-02-18	boat	{"n": 1}	boat	{boat}	{b}	{b}	f	f	{}
new	8	1	8	\N	\N	boat	\N	\N	{boat}	{}	{}	f	f	{}
\.


--
-- Data for Name: product; Type: TABLE DATA; Schema: tracked; Owner: postgres
--

COPY tracked.product (site, lane, seq, hlc, xact, epoch, id, chain, salt, type, key, data, meta) FROM stdin;
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	1	2026-12-25T12:32:34.885Z-0000	2026-12-25T12:32:34.883Z-0000	0	93e07f4c-cca5-5ade-b5cc-1aa82a05d6b8	924de1a5fda0103135fda578b2b76a70	bd770dbc-cc3c-9540-e941-8f1a62bd5bea	Inserted	1	{"id": 1, "name": "Lamp", "price": 40.00}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	2	2026-12-25T12:32:34.885Z-0001	2026-12-25T12:32:34.883Z-0000	0	fe1d6ba7-7a43-5bce-a21f-83e961d8303b	4f07e75a54a7ff33182c84a154f521a5	57b6493b-18f4-9ba6-f830-4b0d249c34ee	Inserted	2	{"id": 2, "name": "Chair", "price": 90.00}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	3	2026-12-25T12:32:34.916Z-0000	2026-12-25T12:32:34.916Z-0000	0	01a2ad30-5264-7000-ae3f-eb06a9b7843b	301238932f8a04dab510163b2c50d6bb	4e39c20b-5349-32e4-602f-17d956b65b4c	Updated	1	{"price": 35.00}	{}
1913a7a4-8ea2-4e9d-8e41-0aa3654dd687	c094228bea8c-0	4	2026-12-25T12:32:34.935Z-0000	2026-12-25T12:32:34.935Z-0000	0	01a2ad30-5277-7000-b4af-eaea81a13fce	096a726ecc80fcc0bffab15415c860a7	f13f39d0-e9cb-25b8-5212-d2f5b30ca7fa	Deleted	2	{}	{}
\.


--
-- Name: hlc_mark; Type: SEQUENCE SET; Schema: gundb; Owner: postgres
--

SELECT pg_catalog.setval('gundb.hlc_mark', -9105525072906092544, true);


--
-- Name: view_number; Type: SEQUENCE SET; Schema: gundb; Owner: postgres
--

SELECT pg_catalog.setval('gundb.view_number', 2, true);


--
-- Name: product_id_seq; Type: SEQUENCE SET; Schema: public; Owner: postgres
--

SELECT pg_catalog.setval('public.product_id_seq', 2, true);


--
-- Name: definition definition_pkey; Type: CONSTRAINT; Schema: gundb; Owner: postgres
--

ALTER TABLE ONLY gundb.definition
    ADD CONSTRAINT definition_pkey PRIMARY KEY (site, lane, seq);


--
-- Name: audit audit_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.audit
    ADD CONSTRAINT audit_pkey PRIMARY KEY (site, lane, seq);


--
-- Name: counted counted_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.counted
    ADD CONSTRAINT counted_pkey PRIMARY KEY (key);


--
-- Name: merged merged_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.merged
    ADD CONSTRAINT merged_pkey PRIMARY KEY (id);


--
-- Name: moves moves_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.moves
    ADD CONSTRAINT moves_pkey PRIMARY KEY (site, lane, seq);


--
-- Name: product product_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.product
    ADD CONSTRAINT product_pkey PRIMARY KEY (id);


--
-- Name: stock stock_pkey; Type: CONSTRAINT; Schema: public; Owner: postgres
--

ALTER TABLE ONLY public.stock
    ADD CONSTRAINT stock_pkey PRIMARY KEY (key);


--
-- Name: product product_pkey; Type: CONSTRAINT; Schema: tracked; Owner: postgres
--

ALTER TABLE ONLY tracked.product
    ADD CONSTRAINT product_pkey PRIMARY KEY (site, lane, seq);


--
-- Name: definition_hlc_idx; Type: INDEX; Schema: gundb; Owner: postgres
--

CREATE INDEX definition_hlc_idx ON gundb.definition USING btree (hlc);


--
-- Name: definition_id_site_expr_idx; Type: INDEX; Schema: gundb; Owner: postgres
--

CREATE UNIQUE INDEX definition_id_site_expr_idx ON gundb.definition USING btree (id, site, (((lane)::bigint >> 16)));


--
-- Name: definition_key_hlc_idx; Type: INDEX; Schema: gundb; Owner: postgres
--

CREATE INDEX definition_key_hlc_idx ON gundb.definition USING btree (key, hlc) WHERE (key IS NOT NULL);


--
-- Name: audit_hlc_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX audit_hlc_idx ON public.audit USING btree (hlc);


--
-- Name: audit_id_site_expr_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE UNIQUE INDEX audit_id_site_expr_idx ON public.audit USING btree (id, site, (((lane)::bigint >> 16)));


--
-- Name: audit_key_hlc_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX audit_key_hlc_idx ON public.audit USING btree (key, hlc) WHERE (key IS NOT NULL);


--
-- Name: moves_hlc_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX moves_hlc_idx ON public.moves USING btree (hlc);


--
-- Name: moves_id_site_expr_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE UNIQUE INDEX moves_id_site_expr_idx ON public.moves USING btree (id, site, (((lane)::bigint >> 16)));


--
-- Name: moves_key_hlc_idx; Type: INDEX; Schema: public; Owner: postgres
--

CREATE INDEX moves_key_hlc_idx ON public.moves USING btree (key, hlc) WHERE (key IS NOT NULL);


--
-- Name: product_hlc_idx; Type: INDEX; Schema: tracked; Owner: postgres
--

CREATE INDEX product_hlc_idx ON tracked.product USING btree (hlc);


--
-- Name: product_id_site_expr_idx; Type: INDEX; Schema: tracked; Owner: postgres
--

CREATE UNIQUE INDEX product_id_site_expr_idx ON tracked.product USING btree (id, site, (((lane)::bigint >> 16)));


--
-- Name: product_key_hlc_idx; Type: INDEX; Schema: tracked; Owner: postgres
--

CREATE INDEX product_key_hlc_idx ON tracked.product USING btree (key, hlc) WHERE (key IS NOT NULL);


--
-- Name: product_key_idx; Type: INDEX; Schema: tracked; Owner: postgres
--

CREATE INDEX product_key_idx ON tracked.product USING btree (key) WHERE ((key IS NOT NULL) AND (type <> 'Updated'::text));


--
-- Name: definition gundb_guard; Type: TRIGGER; Schema: gundb; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE DELETE OR UPDATE ON gundb.definition FOR EACH ROW EXECUTE FUNCTION gundb.guard();

ALTER TABLE gundb.definition ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: definition gundb_guard_truncate; Type: TRIGGER; Schema: gundb; Owner: postgres
--

CREATE TRIGGER gundb_guard_truncate BEFORE TRUNCATE ON gundb.definition FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard();

ALTER TABLE gundb.definition ENABLE ALWAYS TRIGGER gundb_guard_truncate;


--
-- Name: definition zz_gundb_stamp; Type: TRIGGER; Schema: gundb; Owner: postgres
--

CREATE TRIGGER zz_gundb_stamp BEFORE INSERT ON gundb.definition FOR EACH ROW EXECUTE FUNCTION gundb.stamp('gundb');

ALTER TABLE gundb.definition ENABLE ALWAYS TRIGGER zz_gundb_stamp;


--
-- Name: audit gundb_guard; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE DELETE OR UPDATE ON public.audit FOR EACH ROW EXECUTE FUNCTION gundb.guard();

ALTER TABLE public.audit ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: counted gundb_guard; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE INSERT OR DELETE OR UPDATE OR TRUNCATE ON public.counted FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard_view();

ALTER TABLE public.counted ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: moves gundb_guard; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE DELETE OR UPDATE ON public.moves FOR EACH ROW EXECUTE FUNCTION gundb.guard();

ALTER TABLE public.moves ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: stock gundb_guard; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE INSERT OR DELETE OR UPDATE OR TRUNCATE ON public.stock FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard_view();

ALTER TABLE public.stock ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: audit gundb_guard_truncate; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard_truncate BEFORE TRUNCATE ON public.audit FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard();

ALTER TABLE public.audit ENABLE ALWAYS TRIGGER gundb_guard_truncate;


--
-- Name: moves gundb_guard_truncate; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_guard_truncate BEFORE TRUNCATE ON public.moves FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard();

ALTER TABLE public.moves ENABLE ALWAYS TRIGGER gundb_guard_truncate;


--
-- Name: product gundb_track; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_track AFTER INSERT OR DELETE OR UPDATE ON public.product FOR EACH ROW EXECUTE FUNCTION gundb.track('product', 'title', 'name');

ALTER TABLE public.product ENABLE ALWAYS TRIGGER gundb_track;


--
-- Name: product gundb_track_truncate; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER gundb_track_truncate BEFORE TRUNCATE ON public.product FOR EACH STATEMENT EXECUTE FUNCTION gundb.track();

ALTER TABLE public.product ENABLE ALWAYS TRIGGER gundb_track_truncate;


--
-- Name: audit zz_gundb_stamp; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER zz_gundb_stamp BEFORE INSERT ON public.audit FOR EACH ROW EXECUTE FUNCTION gundb.stamp('audit');

ALTER TABLE public.audit ENABLE ALWAYS TRIGGER zz_gundb_stamp;


--
-- Name: moves zz_gundb_stamp; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER zz_gundb_stamp BEFORE INSERT ON public.moves FOR EACH ROW EXECUTE FUNCTION gundb.stamp('moves');

ALTER TABLE public.moves ENABLE ALWAYS TRIGGER zz_gundb_stamp;


--
-- Name: moves zz_gundb_views; Type: TRIGGER; Schema: public; Owner: postgres
--

CREATE TRIGGER zz_gundb_views AFTER INSERT ON public.moves FOR EACH STATEMENT EXECUTE FUNCTION gundb.maintain();

ALTER TABLE public.moves ENABLE ALWAYS TRIGGER zz_gundb_views;


--
-- Name: product gundb_guard; Type: TRIGGER; Schema: tracked; Owner: postgres
--

CREATE TRIGGER gundb_guard BEFORE DELETE OR UPDATE ON tracked.product FOR EACH ROW EXECUTE FUNCTION gundb.guard();

ALTER TABLE tracked.product ENABLE ALWAYS TRIGGER gundb_guard;


--
-- Name: product gundb_guard_tracked; Type: TRIGGER; Schema: tracked; Owner: postgres
--

CREATE TRIGGER gundb_guard_tracked BEFORE INSERT ON tracked.product FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard_tracked();

ALTER TABLE tracked.product ENABLE ALWAYS TRIGGER gundb_guard_tracked;


--
-- Name: product gundb_guard_truncate; Type: TRIGGER; Schema: tracked; Owner: postgres
--

CREATE TRIGGER gundb_guard_truncate BEFORE TRUNCATE ON tracked.product FOR EACH STATEMENT EXECUTE FUNCTION gundb.guard();

ALTER TABLE tracked.product ENABLE ALWAYS TRIGGER gundb_guard_truncate;


--
-- Name: product zz_gundb_stamp; Type: TRIGGER; Schema: tracked; Owner: postgres
--

CREATE TRIGGER zz_gundb_stamp BEFORE INSERT ON tracked.product FOR EACH ROW EXECUTE FUNCTION gundb.stamp('product');

ALTER TABLE tracked.product ENABLE ALWAYS TRIGGER zz_gundb_stamp;


--
-- Name: SCHEMA tracked; Type: ACL; Schema: -; Owner: postgres
--

GRANT USAGE ON SCHEMA tracked TO PUBLIC;


--
-- Name: TABLE definition; Type: ACL; Schema: gundb; Owner: postgres
--

GRANT SELECT ON TABLE gundb.definition TO PUBLIC;


--
-- PostgreSQL database dump complete
--

\unrestrict MQcBCKS1bSw3ePd83mrzO6K2p5fjD1SECdZtQFnS2EMCN7t6FkwENLyFKnVbmPm

